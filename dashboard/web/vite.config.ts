import { fileURLToPath } from 'node:url'
import tailwind from '@tailwindcss/vite'
import react from '@vitejs/plugin-react'
import { defineConfig } from 'vite'

const nodeStandIn = fileURLToPath(new URL('pages/lab/node-stand-in.ts', import.meta.url))

export default defineConfig({
  // The pages may stand behind a proxy's path (server/pages/pages.ts).
  base: './',
  plugins: [react(), tailwind()],
  // Of Node's modules, the lab's simulator uses four functions.
  resolve: { alias: { 'node:timers': nodeStandIn, 'node:util': nodeStandIn, 'node:zlib': nodeStandIn } },
  build: {
    target: 'es2024',
    emptyOutDir: true,
    // The content security policy of the pages allows no fonts from data URLs.
    assetsInlineLimit: 0,
  },
})
