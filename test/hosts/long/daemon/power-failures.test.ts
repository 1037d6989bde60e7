/** The expected values are those of Swarm and Compose with dockerd 28 after the same power failures. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 90_000
const POLL_MS = 500
const BASE = 'image: busybox, init: true, stop_grace_period: 1s'
const LIMITED = `{${BASE}, command: [sleep, '900'],
  deploy: {restart_policy: {condition: on-failure, max_attempts: 1, delay: 100ms}}}`

test('power failures use restart attempts under stack deploy, but not under up, and status names them', async () => {
  await using lab = await Lab.up('shoalpower', 1)
  const shoal = async (...args: readonly string[]): Promise<string> => {
    const { status, stdout, stderr } = await lab.shoal(1, ...args)
    assert.equal(status, 0, stdout + stderr)
    return stdout
  }
  const untilRunning = (...services: readonly string[]): Promise<boolean> =>
    eventually('the services run', WAIT_MS, async () => {
      const names = await lab.ok(1, 'ps', '--format', '{{.Label "com.docker.swarm.service.name"}}')
      assert.deepEqual(names.split('\n').sort(), services)
      // A task that has not been reported as running would be started again, and not replaced.
      for (const name of services) assert.match(await lab.ok(1, 'service', 'ps', name), /Running +Running/)
      return true
    })
  const cutPower = async (): Promise<void> => {
    assert.equal((await lab.lab('reboot', '1')).status, 0)
    await lab.start(1)
  }
  const [compose, stack] = [join(lab.folder, 'compose.yaml'), join(lab.folder, 'stack.yaml')]
  const once = `{${BASE}, restart: 'no', volumes: ['${lab.folder}:/out'],
    command: [sh, -c, 'echo ran >>/out/runs; exec sleep 900']}`
  writeFileSync(compose, `{services: {worker: ${LIMITED}, once: ${once}}}`)
  writeFileSync(stack, `{version: '3.8', services: {worker: ${LIMITED}}}`)
  await lab.form(1, 1)
  await shoal('up', '-p', 'up', '-f', compose)
  await shoal('stack', 'deploy', '--resolve-image', 'never', '-c', stack, 'swarm')
  await untilRunning('swarm_worker', 'up_once', 'up_worker')

  await cutPower()
  await untilRunning('swarm_worker', 'up_worker')
  await cutPower()
  await untilRunning('up_worker')

  const look = async (): Promise<string> => {
    const text = (await lab.shoal(1, 'status')).stdout.replace(/\s+/g, ' ')
    assert.match(text, /swarm_worker has lost 1 task.*?power failure.*?as in Swarm, each reboot/)
    assert.match(text, /up_once has lost 1 task.*?power failure.*?allows no restart/)
    return text
  }
  assert.doesNotMatch(await eventually('status names both', WAIT_MS, look, POLL_MS), /exit status|crashing/)
  assert.equal(readFileSync(join(lab.folder, 'runs'), 'utf8'), 'ran\n')
})

test('a task that is prepared when the power fails again starts after the next boot', async () => {
  await using lab = await Lab.up('shoalpower', 1)
  await lab.form(1, 1)
  const project = new LabProject(lab, 'app')
  const deploy = { restart_policy: { condition: 'on-failure', max_attempts: 1, delay: '10s' } }
  const services = { db: { ...SLEEPER, secrets: ['key'], deploy }, web: { ...SLEEPER, deploy } }
  project.save({ services, secrets: { key: { file: './key' } } })
  project.save('secret', 'key')
  await project.run('up')
  const untilNewest = (state: string): Promise<boolean> =>
    eventually(`the tasks are ${state}`, WAIT_MS, async () => {
      for (const name of Object.keys(services)) {
        const tasks = await project.run(`service ps --format '{{.CurrentState}} {{.Error}}' app_${name}`)
        assert.match(tasks, new RegExp(`^${state} .*\\nFailed .*$`))
      }
      return true
    })
  for (const state of ['Ready', 'Running']) {
    await lab.lab('reboot', '1')
    await lab.start(1)
    await untilNewest(state)
  }
  assert.equal(await project.run('exec app_db.1 cat /run/secrets/key'), 'secret')
})
