/** Finds the programs in the sources of any commit that `--against` can name. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'

interface Programs {
  /** The URL of the library's entry point. */
  readonly library: string
  readonly cli: string
}

/** `checkout`: the root folder of the sources. Up to 0.7.0, the library and the CLI are part of `cluster/`. */
export function programsOf(checkout: string = join(import.meta.dirname, '../..')): Programs {
  const [library, cli] = existsSync(join(checkout, 'library'))
    ? ['library/src', 'cli/src']
    : ['cluster/src/app', 'cluster/src/cli']
  return {
    library: pathToFileURL(join(checkout, library, 'index.ts')).href,
    cli: join(checkout, cli, 'main.ts'),
  }
}
