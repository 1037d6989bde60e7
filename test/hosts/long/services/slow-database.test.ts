/** Replicas whose health check asks their database, which stops answering for a while. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 120_000
const SERVER = { ...SLEEPER, command: 'httpd -f -p 8000 -h /etc', stop_grace_period: '1s' }
const CHECK = 'test ! -e /hangs && wget -qO /dev/null db:8000/passwd'

test('half of the replicas outlast a database that does not answer, and hanging ones are replaced', async () => {
  await using lab = await Lab.up('shoalillness', 2)
  await lab.form(2, 1)
  const project = new LabProject(lab, 'app')
  const web = {
    ...{ ...SERVER, depends_on: ['db'], healthcheck: { test: CHECK, interval: '1s', timeout: '2s', retries: 2 } },
    deploy: { replicas: 4, restart_policy: { delay: '1s' }, update_config: { monitor: '1s' } },
  }
  project.save({ services: { db: SERVER, web } })
  await project.run('up')
  const running = async (): Promise<readonly string[]> => {
    const lines = await project.run("service ps -f desired-state=running --format '{{.ID}} {{.CurrentState}}' app_web")
    return lines.match(/^\w+(?= Running)/gm) ?? []
  }
  const untilRunning = (count: number, isWanted = (_id: string) => true): Promise<readonly string[]> =>
    eventually(`${count} replicas run`, WAIT_MS, async () => {
      const ids = await running()
      return ids.length === count && ids.every(isWanted) ? ids : undefined
    })
  const first = await untilRunning(4)

  await project.run('exec app_db.1 mv /etc/passwd /etc/away')
  const spared = await untilRunning(2)
  await eventually('the warnings', WAIT_MS, async () => {
    assert.equal((await project.run('service ps --no-trunc app_web')).match(/unhealthy, but kept running/g)?.length, 2)
    return true
  })
  await project.run('exec app_db.1 mv /etc/away /etc/passwd')
  const second = await untilRunning(4)
  assert.deepEqual(second.filter(id => first.includes(id)).sort(), spared.toSorted())

  await project.run('exec app_web.1 touch /hangs')
  const third = await untilRunning(4, id => id !== second[0])
  assert.equal(third.filter(id => second.includes(id)).length, 3)

  for (const slot of [1, 2, 3, 4]) await project.run(`exec app_web.${slot} touch /hangs`)
  await untilRunning(4, id => !third.includes(id))
  assert.doesNotMatch(await project.run('service ps --no-trunc app_web'), /kept running/)
})
