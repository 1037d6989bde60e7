/**
 * start.cjs PLAN [OPTION…]: installs and builds what the tests need, then runs them (main.ts). It is plain JavaScript,
 * because nothing is compiled yet.
 */
require('../../../deploy/setup/check-node.cjs')
const { spawnSync } = require('child_process')

const LONG_PLANS = ['long', 'landing', 'overflow', 'upgrade', 'all', 'ci']
const plan = process.argv[2]

function setUp() {
  if (process.platform !== 'linux') return spawnSync(process.execPath, ['deploy/setup/build.mjs'], { stdio: 'inherit' })
  // Tests run programs such as haproxy, which are not on an ordinary user's PATH.
  process.env.PATH += ':/usr/local/sbin:/usr/sbin:/sbin'
  const level = plan === 'test' ? 'try' : LONG_PLANS.includes(plan) ? 'peer' : 'test'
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
