/** `synod/client` for the examples in the repository: a package's exports cannot point outside its folder. */
export * from '@synod/cluster/client'
