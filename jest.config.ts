/** @jest-config-loader esbuild-register */
import type { Config } from 'jest'

const project = (displayName: string, files: string, testPathIgnorePatterns: string[] = []) => ({
  displayName,
  testMatch: [`<rootDir>/${files}`],
  testPathIgnorePatterns,
  testEnvironment: '<rootDir>/testing/jest-environment.cjs',
  runtime: '<rootDir>/testing/jest-runtime.cjs',
  setupFiles: ['<rootDir>/testing/property-tests.ts'],
  setupFilesAfterEnv: ['<rootDir>/testing/warnings.ts'],
  transform: {
    '^.+\\.ts$|/(?:examples|testing)/.+\\.js$': [
      '@swc/jest',
      { jsc: { parser: { syntax: 'typescript' }, target: 'es2022' }, module: { type: 'commonjs' } },
    ],
  },
  moduleNameMapper: {
    '^paxon$': '<rootDir>/packages/parliament/src/library.ts',
    '^paxon/([a-z-]+)$': '<rootDir>/packages/parliament/src/entries/$1.ts',
    '^@paxon/([a-z]+)$': '<rootDir>/packages/$1/src/index.ts',
    '^(\\.{1,2}/.*)\\.js$': '$1',
  },
  modulePathIgnorePatterns: ['<rootDir>/dist/', '<rootDir>/packages/[a-z]+/dist/'],
})

const patient = { setupFilesAfterEnv: ['<rootDir>/testing/warnings.ts', '<rootDir>/testing/processes/jest-timeout.ts'] }

/** The files of checks/ that install packages or programs, by their suites. */
const INSTALLING = {
  // The package as npm installs it, and a client that a tool from npm generates.
  packed: ['installed', 'openapi'],
  // The oldest and the newest Nodes, and the newest frameworks.
  versions: ['oldest-nodes', 'newest-nodes', 'guides'],
  // The scoped packages as npm would publish them, and the workflows.
  publishing: ['packed', 'workflows'],
  kubernetes: ['kubernetes'],
  deployments: ['deployment'],
  systemd: ['systemd'],
}
const checks = (names: readonly string[]) => `checks/@(${names.join('|')}).test.ts`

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
  // `./scripts/test` runs the first, `./scripts/test-suite NAME` one of the others. `npx jest PATH`
  // finds a test in any of them.
  projects: [
    project('quick', '{packages/*/test,checks}/**/*.test.ts', [
      '\\.heavy\\.test\\.ts$',
      '/(?:test|checks)/(?:processes|seeds|load|browser|upgrades|timing)/',
      `/checks/(?:${Object.values(INSTALLING).flat().join('|')})\\.test`,
    ]),
    // Tests in memory that take more than about a second for each file, or need openssl or git.
    { ...project('heavy', '{packages/*/test,checks}/**/*.heavy.test.ts'), ...patient },
    // Real processes, started and killed by the command line.
    { ...project('processes', 'packages/*/test/processes/**/*.test.ts', ['\\.long\\.test\\.ts$']), ...patient },
    // The same for long stories, with many restarts, old releases or much data.
    { ...project('long', 'packages/*/test/processes/**/*.long.test.ts'), ...patient },
    // Many seeds of the simulator, bugs planted for it to find, and other tests that draw very many cases.
    project('seeds', 'packages/*/test/seeds/**/*.test.ts'),
    // Priests and laws in memory, with hundreds of MiB or many thousands of decrees.
    project('load', 'packages/*/test/load/**/*.test.ts'),
    // The chamber page in Chromium.
    { ...project('browser', 'packages/*/test/browser/**/*.test.ts'), ...patient },
    // Live upgrades from the releases before the last one, and their clients.
    { ...project('upgrades', 'packages/*/test/upgrades/**/*.test.ts'), ...patient },
    // Tight bounds on real time and on processor time, which a busy machine can miss.
    { ...project('timing', '{packages/*/test,checks}/timing/**/*.test.ts'), ...patient },
    ...Object.entries(INSTALLING).map(([name, files]) => project(name, checks(files))),
  ],
}

export default config
