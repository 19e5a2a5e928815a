packages: [runtime, actors, cluster, library, cli, dashboard, bench, test]
# The project runs on its own Node 24 (below), whatever Node runs pnpm: engines are held against that one.
nodeVersion: 24.21.0
# Node and pnpm are dev dependencies: their install scripts unpack the binaries for this machine.
allowBuilds:
  node: true
  pnpm: true
  msgpackr-extract: false
# `pnpm cluster start` in a fresh clone installs first.
verifyDepsBeforeRun: install
# The root's package.json is that of the package `synod`. npm installs what it names for everybody who installs from git, so
# the tools are dependencies of test/. Here, they and our own commands are for the whole project.
publicHoistPattern: ["@synod/*", "@biomejs/biome", "@types/node", node, pnpm, typescript, vitest]
