import { defineConfig } from 'vitest/config'
import processes from '../processes/vitest.config.ts'

export default defineConfig({
  test: { ...processes.test, include: ['test/releases/**/*.test.ts'] },
})
