import type { Config } from 'jest'

/**
 * The files that each suite of the gate takes from the slow folders. The other files there belong to `long`, so the
 * gate grows only by a line here. A file earns its line by what it catches in its time. It needs one if it is the only
 * test of a way to lose data or to give a wrong answer.
 */
export const CHOSEN = {
  heavy: [
    'packages/ledger/test/seeds/bad-sectors',
    'packages/ledger/test/seeds/damage',
    'packages/ledger/test/seeds/decree-index',
    'packages/ledger/test/seeds/histories',
    'packages/ledger/test/seeds/read-ledger',
    'packages/ledger/test/seeds/snapshot-lives',
    'packages/parliament/test/load/laws',
    'packages/priest/test/load/gray-failures',
    'packages/simulator/test/seeds/drills',
    'packages/simulator/test/seeds/gate',
    'packages/simulator/test/seeds/mirrors',
    'packages/synod/test/seeds/founding-races',
    'packages/wire/test/seeds/hostile',
  ],
  processes: [
    'packages/chamber/test/browser/console',
    'packages/http/test/processes/streams',
    'packages/parliament/test/processes/adopt',
    'packages/parliament/test/processes/backup',
    'packages/parliament/test/processes/clones',
    'packages/parliament/test/processes/commands-that-run',
    'packages/parliament/test/processes/for-scripts',
    'packages/parliament/test/processes/founding',
    'packages/parliament/test/processes/lock',
    'packages/parliament/test/processes/readme',
    'packages/parliament/test/processes/serve',
    'packages/parliament/test/processes/stopped',
    'packages/parliament/test/processes/stored-data',
    'packages/parliament/test/processes/sync-and-undo',
    'packages/parliament/test/processes/upgrade',
  ],
}

const ANYWHERE = '{packages/*/test,checks}/**'
const SLOW_FOLDERS = 'packages/*/test/{load,seeds,processes,browser}/**/*'

/** Each suite has the files that match its patterns, and those of no suite above it. */
const SUITES = {
  // Tight bounds on real time and on processor time, which a busy machine can miss.
  timing: [`${ANYWHERE}/timing/**/*`],
  // Tests that need a registry: the package, other Nodes and frameworks, and the ways to deploy.
  installs: [
    'checks/@(tarball|installed|package-managers|openapi|workflows|oldest-nodes|newest-nodes|guides|deployment|kubernetes|systemd)',
  ],
  // Real processes, which the command line starts and kills, and the console in Chromium.
  processes: CHOSEN.processes,
  // Tests in memory that take more than about a second for each file, or need openssl or git.
  heavy: [`${ANYWHERE}/*.heavy`, ...CHOSEN.heavy],
  // All that is too slow for the gate, in memory or with processes.
  long: [`${ANYWHERE}/*.long`, SLOW_FOLDERS],
  quick: [`${ANYWHERE}/*`],
}
/** Their tests wait for several things in turn, so they get more than the usual time. */
const PATIENT = ['timing', 'processes', 'long']

/** Libraries that are published only as ES modules. */
const ES_MODULES = '(?:fast-check|asn1js|@peculiar)'

const projects = Object.entries(SUITES).map(([displayName, patterns], at, suites) => ({
  displayName,
  testMatch: [
    ...patterns.map((pattern) => `<rootDir>/${pattern}.test.ts`),
    ...suites.slice(0, at).flatMap(([, taken]) => taken.map((pattern) => `!**/${pattern}.test.ts`)),
  ],
  testEnvironment: '<rootDir>/testing/jest-environment.cjs',
  runtime: '<rootDir>/testing/jest-runtime.cjs',
  setupFiles: ['<rootDir>/testing/property-tests.ts', '<rootDir>/testing/step-checks.ts'],
  setupFilesAfterEnv: [
    '<rootDir>/testing/warnings.ts',
    ...(PATIENT.includes(displayName) ? ['<rootDir>/testing/processes/jest-timeout.ts'] : []),
  ],
  transform: {
    [`\\.ts$|/(?:examples|testing|node_modules/${ES_MODULES})/.+\\.js$`]: [
      '@swc/jest',
      { jsc: { parser: { syntax: 'typescript' }, target: 'es2024' }, module: { type: 'commonjs' } },
    ],
  },
  transformIgnorePatterns: [`/node_modules/(?!${ES_MODULES}/)`],
  moduleNameMapper: {
    '^paxon$': '<rootDir>/packages/parliament/src/library.ts',
    '^paxon/([a-z-]+)$': '<rootDir>/packages/parliament/src/entries/$1.ts',
    '^@paxon/([a-z]+)$': '<rootDir>/packages/$1/src/index.ts',
  },
  modulePathIgnorePatterns: ['<rootDir>/dist/'],
}))

const config: Config = {
  // Most tests wait for processes, disks and sockets now and then: one worker for each processor keeps them all busy.
  maxWorkers: '100%',
  // A worker keeps something of each file that it has run. That makes its garbage collections slow, which the tests of
  // memory ask for again and again.
  workerIdleMemoryLimit: '600MB',
  // A worker with a large heap can take longer to end than jest's half second. One that a test keeps alive still shows.
  workerGracefulExitTimeout: 10_000,
  // No test waits by the clock: this is for one that hangs. Property tests are work, which a busy machine does slowly.
  testTimeout: 30_000,
  // `./scripts/test` runs `quick`, and `./scripts/test-suite NAME` another suite. `npx jest PATH` finds a test in any.
  projects,
}

export default config
