#!/usr/bin/env node
/** `pnpm sim …`: the command `sim` as a separate program. */
process.argv.splice(2, 0, 'sim')
await import('./main.ts')
