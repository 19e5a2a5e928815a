/** `synod/playwright` for the examples in the repository: a package's exports cannot point outside its folder. */
// biome-ignore lint/style/noRestrictedImports: this file is no part of the library
export * from '../../cli/src/playwright/index.ts'
