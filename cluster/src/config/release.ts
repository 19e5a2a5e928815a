/** The version of this package. A bundled application cannot read it from `package.json`. */
export const release = '0.9.0'
