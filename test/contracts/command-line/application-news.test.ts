/** Commands print good news about applications only if the daemon's answers show it. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import type { Service, Task } from '../../../src/api/engine/swarm-json.ts'
import { runLine } from '../../support/command-line.ts'
import { ProjectFolder } from '../../support/project-folder.ts'

/** Runs a command against a daemon with these answers, by path. One with a `code` is a refusal. */
async function outputOf(line: string, answers: Readonly<Record<string, object>>): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-news-'))
  const socketPath = join(folder, 'socket')
  const environment = { DOCKER_HOST: `unix://${socketPath}`, DOCKER_CONFIG: folder }
  await using server = createServer((request, response) => {
    const path = (request.url ?? '').replace(/^\/v[\d.]+|\?.*/g, '')
    const answer = answers[path] ?? { code: 'page-not-found', message: `${path}: page not found` }
    response.writeHead('code' in answer ? 409 : 200, { Connection: 'close' }).end(JSON.stringify(answer))
  })
  await once(server.listen(socketPath), 'listening')
  const { stdout, stderr } = await runLine(line.split(' '), { socketPath, environment })
  rmSync(folder, { recursive: true })
  return stdout + stderr
}

const SPEC = { Name: 'web', Mode: { Replicated: { Replicas: 1 } }, UpdateConfig: { Monitor: 1e6 } }
const WEB: Service = { ID: 'web', Spec: SPEC }
const TASK: Task = { ID: 't', Name: 'web.1.t', Slot: 1, DesiredState: 'running', Status: { State: 'running' } }

function serviceAnswers(service: Service, tasks: readonly Task[]): Readonly<Record<string, object>> {
  return { '/services/web': service, '/services/web/update': {}, '/services': [service], '/tasks': tasks }
}

test('a service has not converged if its update has stopped, or no node runs it', async () => {
  const restart = async (more: Service, tasks: readonly Task[]): Promise<string> =>
    outputOf('service restart web', serviceAnswers({ ...WEB, ...more }, tasks))
  assert.match(await restart({}, [TASK]), /Service web converged/)
  const global = { ...SPEC, Mode: { Global: {} }, TaskTemplate: { RestartPolicy: { Condition: 'none' } } } as const
  const failed: Task = { ID: 'u', NodeID: 'other', DesiredState: 'shutdown', Status: { State: 'failed', Err: 'why' } }
  assert.match(await restart({ Spec: global, ServiceStatus: { VacantNodes: [] } }, [TASK, failed]), /converged/)
  const failures = [
    [{ UpdateStatus: { State: 'paused', Message: 'why' } }, [TASK], /its update has stopped/],
    [{ UpdateStatus: { State: 'rollback_completed', Message: 'why' } }, [TASK], /its update was rolled back/],
    [{ Spec: { ...SPEC, Mode: { Global: {} } } }, [], /No node runs the service web/],
    [{ Spec: { ...SPEC, Mode: { GlobalJob: {} } } }, [], /No node runs the service web/],
    [
      { Spec: { ...SPEC, Mode: { Global: {} } }, Rollout: { State: 'failed', StartedAt: '', Reason: 'why' } },
      [],
      /: why;/,
    ],
    [{ Spec: global, ServiceStatus: { VacantNodes: ['other'] } }, [TASK, failed], /failed: why; it is not restarted/],
  ] as const
  for (const [more, tasks, expected] of failures) {
    const output = await restart(more, tasks)
    assert.match(output, expected)
    assert.doesNotMatch(output, /converged/)
  }
})

test('a change that the managers refuse is not echoed', async () => {
  const answers = serviceAnswers(WEB, [TASK])
  assert.equal(await outputOf('service scale -d web=2', answers), 'web scaled to 2\n')
  const refusing = { ...answers, '/services/web/update': { code: 'invalid-spec', message: 'refused' } }
  for (const line of ['service scale -d web=2', 'service restart -d web', 'service pause web', 'task rm web'])
    assert.doesNotMatch(await outputOf(line, refusing), /^web\b/m, line)
})

test('port-forward does not say that it forwards without a tunnel to a task', async () => {
  const refusal = { code: 'node-too-old', message: 'the node is too old' }
  const answers = { ...serviceAnswers(WEB, [TASK]), '/shoal/tasks/web.1.t/port-forward': refusal }
  const output = await outputOf('service port-forward --address 127.0.0.1 web :80', answers)
  assert.match(output, /the node is too old/)
  assert.doesNotMatch(output, /Forwarding/)
})

test('ingress check finds nothing wrong only with answers, and without hints', async () => {
  // The wildcard keeps the command from asking a name server.
  const Routes = [{ Host: '*.a.test' }]
  const Nodes = ['h1', 'h2'].map(Hostname => ({ Hostname, State: 'ready' }))
  const Answers = [{ Node: 'h1', URL: 'http://x.a.test/', Service: 'web', Task: 't', Status: 200, DurationMs: 1 }]
  const lastLine = async (more: object): Promise<string | undefined> => {
    const report = { Routes, Nodes, Answers, Problems: [], ...more }
    return (await outputOf('ingress check', { '/shoal/ingress/check': report })).trim().split('\n').at(-1)
  }
  const problems = (Level: string): object => ({ Problems: [{ Level, Message: 'why', Remedy: 'how' }] })
  assert.equal(await lastLine({}), 'Nothing is wrong: x.a.test on 1 node(s).')
  assert.equal(await lastLine(problems('hint')), 'No errors: x.a.test on 1 node(s).')
  assert.equal(await lastLine(problems('error')), '   Remedy: how')
  assert.equal(await lastLine({ Answers: [] }), 'No route was checked.')
})

test('an image is up to date only after a check, with a digest, and once its update has ended', async () => {
  const CheckedAt = '2026-01-01T00:00:00Z'
  const status = { ServiceID: 'web', Service: 'web', Image: 'app:1@sha256:0', Offered: [], Skipped: [], CheckedAt }
  const stateOf = async (more: object, UpdateStatus?: Service['UpdateStatus']): Promise<string> => {
    const answers = { '/shoal/image-updates': [{ ...status, ...more }], '/services': [{ ...WEB, UpdateStatus }] }
    return (await outputOf('service updates --format {{.State}}', answers)).trim()
  }
  assert.equal(await stateOf({}, { State: 'completed' }), 'up to date')
  assert.equal(await stateOf({}, { State: 'updating' }), 'updating')
  assert.equal(await stateOf({}, { State: 'paused' }), 'update paused')
  assert.equal(await stateOf({ Image: 'app:1' }), 'no change seen')
  assert.equal(await stateOf({ CheckedAt: undefined }), 'unknown')
  assert.equal(await stateOf({ Problem: 'The registry does not answer.' }), 'stuck')
})

test('compose pull calls an image up to date only if its registry has answered with the deployed digest', async () => {
  using project = new ProjectFolder({ 'compose.yaml': 'services: { web: { image: "app:1" } }' })
  const [deployed, newer] = ['0', '1'].map(digit => `sha256:${digit.repeat(64)}`)
  const Spec = { Name: 'shop_web', TaskTemplate: { ContainerSpec: { Image: `app:1@${deployed}` } } }
  const pull = async (Descriptor: object): Promise<string> =>
    outputOf(`compose pull --project-name shop --file ${project.path}/compose.yaml`, {
      '/services': [{ Spec }],
      '/distribution/app:1/json': { Descriptor },
    })
  assert.equal(await pull({ digest: deployed, size: 500 }), 'web: app:1 is up to date\n')
  assert.equal(await pull({ digest: newer, size: 500 }), 'web: the next shoal up deploys the current app:1\n')
  assert.match(await pull({ digest: deployed, size: 0 }), /^web: not checked/)
})

test('a sync names no commit as deployed unless the stack runs it', async () => {
  const follow = { Answered: 1, Reason: '', Remedy: '', Refusal: '', Deployed: { ID: 'c0ffee1', Subject: 'Old' } }
  const sync = async (more: object): Promise<string> =>
    outputOf('stack sync --wait shop', {
      '/shoal/stacks/shop/sync': { Number: 1 },
      '/shoal/stacks/shop/follow': { ...follow, State: 'synced', ...more },
    })
  assert.equal(await sync({}), 'shop is at c0ffee1 Old\n')
  for (const State of ['failed', 'rolled back', 'paused', 'held', 'planned', 'unconfirmed', 'unreachable'])
    assert.equal((await sync({ State, Reason: 'why' })).trim(), 'why', State)
  assert.doesNotMatch(await sync({ Refusal: 'The branch has moved.' }), /is at/)
})
