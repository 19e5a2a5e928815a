import react from '@vitejs/plugin-react'
import { defineConfig } from 'vitest/config'

export default defineConfig({
  // Vite watches and serves only `web/`, and so neither the data nor the secret.
  root: 'web',
  server: { fs: { allow: ['.'] } },
  build: { outDir: '../dist', emptyOutDir: true },
  plugins: [react()],
  test: { root: import.meta.dirname },
})
