/** No task stops for a successor that cannot run, and `shoal` says beforehand what a change would stop. */
import assert from 'node:assert/strict'
import test, { after, before } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

let lab: Lab

before(async () => {
  lab = await Lab.up('shoalheirs', 2)
  await lab.form(2, 1)
})
after(async () => dispose(lab))

const QUICK = { update_config: { monitor: '1s', order: 'stop-first' } }
const running = async (service: string, format = '{{.ID}}'): Promise<string> =>
  lab.ok(1, 'service', 'ps', '-f', 'desired-state=running', '--format', format, service)

test('an impossible placement fails the deployment, and leaves the old tasks alone', async () => {
  const project = new LabProject(lab, 'typo')
  const save = (db: object, agent: object): void =>
    project.save({
      services: {
        db: { ...SLEEPER, deploy: { ...QUICK, ...db } },
        agent: { ...SLEEPER, deploy: { ...QUICK, mode: 'global', ...agent } },
      },
    })
  const tasks = async (): Promise<unknown> => [await running('typo_db'), await running('typo_agent')]
  save({}, {})
  await project.run('up -q')
  const first = await tasks()
  save({ resources: { reservations: { memory: '4096G' } } }, {})
  assert.match(await project.run('up -q', 1), /insufficient resources[^]*was rolled back to revision 1/)
  save({}, { placement: { constraints: ['node.platform.os==linx'] } })
  assert.match(await project.run('up -q', 1), /no active node meets its constraints[^]*was rolled back to revision 3/)
  assert.deepEqual(await tasks(), first)
  const isListed = async (): Promise<boolean> => (await lab.shoal(1, 'status')).stdout.includes('rolled back')
  await eventually('the rollback is listed', 30_000, async () => (await isListed()) || undefined)
  save({}, {})
  await project.run('up -q')
  await eventually('it is no longer listed', 90_000, async () => !(await isListed()) || undefined, 1_000)
  await project.run('stack rm typo')
})

test('a change of a node names what would have nowhere to go, and a drain can be awaited', async () => {
  const project = new LabProject(lab, 'held')
  const deploy = { ...QUICK, placement: { constraints: ['node.labels.disk==ssd'] } }
  const ports = [{ target: 80, published: 8090, mode: 'host' }]
  project.save({ services: { web: { ...SLEEPER, command: 'httpd -f', ports, deploy } } })
  await project.run('node update --label-add disk=ssd h2')
  await project.run('up -q --detach')
  const isOn = async (host: string): Promise<unknown> =>
    eventually(
      `it runs on ${host}`,
      60_000,
      async () =>
        new RegExp(`^${host} Running.*$`).exec(await running('held_web', '{{.Node}} {{.CurrentState}}')) ?? undefined,
    )
  await isOn('h2')
  // The successor needs the host port of its predecessor.
  await project.run('service update -q --force held_web')
  for (const change of ['--label-rm disk', '--availability drain'])
    assert.match(await project.run(`node update ${change} h2`, 1), /held_web would lose 1 of 1 tasks[^]*add --yes/)
  await project.run('node update --label-add disk=ssd h1')
  await project.run('node update --availability drain --detach=false h2')
  assert.equal(await lab.ok(2, 'ps', '-q'), '')
  await isOn('h1')
  await project.run('node update --availability active h2')
  await project.run('node update --label-rm disk h1')
  await isOn('h2')
  assert.match(await lab.ok(1, 'service', 'ps', '--no-trunc', 'held_web'), /Rejected .*no longer meets constraints/)
})
