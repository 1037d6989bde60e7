/** The question that `shoal up` asks about host privileges, in a pseudo-terminal. The tests build on each other. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab, run } from '../../../support/lab.ts'
import { Job } from '../access/tokens/job.ts'

const FAST = { ...SLEEPER, stop_grace_period: '1s', deploy: { update_config: { monitor: '1s' } } }
const SERVICES = {
  modem: { ...FAST, devices: ['/dev/null:/dev/modem'] },
  monitor: { ...FAST, pid: 'host' },
  plain: FAST,
}
const REFUSAL = /allow it: shoal swarm update --allow/
const QUESTION = /\[y\/N\]/g

let lab: Lab
let project: LabProject
before(async () => {
  lab = await Lab.up('shoalpowers', 1)
  await lab.form(1, 1)
  project = new LabProject(lab, 'home')
  project.save({ services: SERVICES })
})
after(async () => dispose(lab))

/** The words that run `shoal` in a pseudo-terminal. */
const atTerminal = (words: string): string[] => [
  '-qec',
  `cd ${project.folder}; ${project.program} ${words}`,
  '/dev/null',
]

async function answer(words: string, input: string, expected: number): Promise<string> {
  const env = { DOCKER_HOST: `unix://${lab.socket(1)}` }
  const { status, stdout } = await run('script', atTerminal(words), { env, input, timeoutMs: 120_000 })
  assert.equal(status, expected, stdout)
  return stdout
}

test('without a terminal, with --yes, in a dry run and for a deployer, the refusal stays', async () => {
  const token = await lab.shoal(1, 'token', 'create', 'ci', '--stack', 'home')
  const job = await Job.at(lab, 1)
  const refusals = [
    await project.run('up', 1),
    await answer('up --yes', '', 1),
    await answer('up --dry-run', '', 1),
    await job.run(1, ['script', ...atTerminal('up')], { SHOAL_TOKEN: token.stdout }),
  ]
  for (const said of refusals) {
    assert.doesNotMatch(said, QUESTION)
    assert.match(said, REFUSAL)
  }
})

test('a no allows nothing, and a service without privileges needs no answer', async () => {
  assert.match(await answer('up', 'n\n', 1), /does not allow devices and host-namespaces, so nothing was deployed/)
  assert.match(await project.run('up', 1), REFUSAL)
  assert.doesNotMatch(await answer('up -q plain', '', 0), QUESTION)
})

test('one yes allows what the services ask for, and no more', async () => {
  const said = await answer('up -q', 'y\n', 0)
  assert.equal(said.match(QUESTION)?.length, 1)
  assert.match(said, /home_modem: devices: \/dev\/null[^]*home_monitor: pid: host[^]*devices lets a service open any/)
  await project.run('compose exec modem test -c /dev/modem')
  project.save({ services: { ...SERVICES, second: SERVICES.modem } })
  assert.doesNotMatch(await answer('up -q', '', 0), QUESTION)
  project.save({ services: { ...SERVICES, root: { ...FAST, privileged: true } } })
  assert.match(await answer('up', 'n\n', 1), /Allow privileged in this cluster\?/)
})
