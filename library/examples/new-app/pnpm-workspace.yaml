# For pnpm, what `allowScripts` in package.json is for npm. The script of `node` unpacks its binary.
allowBuilds:
  better-sqlite3: false
  node: true
