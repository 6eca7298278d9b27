// Node 20 has only one optimizing compiler, which is slow. A process of a test ends before most of that work pays.
if (process.versions.node.startsWith('20.'))
  require('node:v8').setFlagsFromString('--interrupt-budget=700000 --no-turbo-inlining')
