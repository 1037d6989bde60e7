/**
 * start.cjs PLAN [OPTION…]: installs and builds what the tests need, then runs them (main.ts). It is plain JavaScript,
 * because nothing is compiled yet.
 */
require('../../../deploy/setup/check-node.cjs')
const { spawnSync } = require('child_process')

/** The suites that need each level of install.sh. */
const LEVELS = {
  try: ['test'],
  test: ['unit', 'simulation', 'e2e', 'full', 'hosts'],
  peer: ['landing', 'overflow', 'ci', 'upgrade', 'long', 'switched-off', 'all'],
}
const plan = process.argv[2]

function setUp() {
  const level = Object.keys(LEVELS).find(name => LEVELS[name].includes(plan))
  if (process.platform !== 'linux' || level === undefined || process.argv.includes('--list'))
    return spawnSync(process.execPath, ['deploy/setup/build.mjs'], { stdio: 'inherit' })
  // Tests run programs such as haproxy, which are not on an ordinary user's PATH.
  process.env.PATH += ':/usr/local/sbin:/usr/sbin:/sbin'
  return spawnSync('bash', ['deploy/setup/install.sh', level], { stdio: 'inherit' })
}

function fail(message) {
  console.log(`${message}\n0 passed, 1 failed`)
  process.exit(1)
}

process.chdir(`${__dirname}/../../..`)
if (process.platform !== 'linux' && plan !== 'test') fail('These tests need Linux. "npm test" runs those that do not.')
if (setUp().status !== 0) fail('failed: the installation or the build')
import('../../../dist/test/support/runner/main.js').catch(error => fail(error.stack))
