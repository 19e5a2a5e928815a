/** Loaded before the rest of a package: on an older Node, that would end with a syntax error or a stack. */

/** Written into the code by the build. A program that a bundler has made has another `package.json`, or none. */
declare const ownPackage: { readonly name: string; readonly node: string }

const { name, node } = ownPackage
const [major = 0, minor = 0] = node.split('.').map(Number)
const [ownMajor = 0, ownMinor = 0] = process.versions.node.split('.').map(Number)

if (ownMajor < major || (ownMajor === major && ownMinor < minor)) {
  process.stderr.write(`${name} needs Node ${node} or newer, and this is Node ${process.versions.node}.\n`)
  process.exit(1)
}
