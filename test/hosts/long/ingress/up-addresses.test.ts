/** "Is up" is an observation: `shoal up` has requests sent along its addresses, and they decide the stored outcome. */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { dispose } from '../../../support/dispose.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 120_000
const QUICK = { update_config: { monitor: '100ms' } }
const SERVER = { ...SLEEPER, command: 'httpd -f', stop_grace_period: '1s', deploy: QUICK }
/** Accepts connections, and closes each without a word. */
const MUTE = { ...SERVER, command: 'nc -ll -p 80 -e true' }
/** Answers every request with this status line and these headers. */
function answering(head: string): object {
  const script = `printf '#!/bin/sh\\nprintf "HTTP/1.0 %s\\\\r\\\\n\\\\r\\\\n"' "${head}" >/cgi-bin/index.cgi`
  return { ...SERVER, command: ['sh', '-c', `mkdir /cgi-bin; ${script}; chmod +x /cgi-bin/*; exec httpd -f`] }
}
const routed = (host: string, more: object = {}) => ({ 'x-shoal-http': { host, port: 80, tls: 'off', ...more } })

let lab: Lab
before(async () => {
  lab = await Lab.up('shoaladdresses', 2)
  await lab.form(2, 1)
  await lab.shoal(1, 'swarm', 'update', '--http-ingress', 'true')
})
after(async () => dispose(lab))

/** Oldest first. */
async function outcomesOf(project: LabProject, stack: string): Promise<string> {
  return (await project.run(`stack history --format {{.State}} ${stack}`)).split('\n').reverse().join(' ')
}

describe('addresses', { concurrency: 8 }, () => {
  test('each address is printed with what was seen', async t => {
    const project = new LabProject(lab, 'kinds')
    const labelled = (labels: object) => ({ ...SERVER, deploy: { ...QUICK, labels } })
    project.save({
      services: {
        web: { ...SERVER, ...routed('kinds.test'), ports: ['8080:80', '8443:443', '5353:53/udp'] },
        direct: { ...SERVER, ports: [{ target: 80, published: 8081, mode: 'host' }] },
        local: { ...SERVER, ports: ['127.0.0.1:8082:80'] },
        closed: { ...labelled({ 'shoal.ports.allow': '10.99.0.2' }), ports: ['8083:80'] },
        office: { ...SERVER, ...routed('office.test', { allow: '10.99.0.2' }) },
        secure: { ...SERVER, ...routed('secure.test', { tls: 'auto' }) },
      },
    })
    for (const state of ['is up', 'is up to date']) {
      const said = await project.run('up -q')
      t.diagnostic(said)
      assert.ok(said.includes(`kinds ${state} (revision 1)`))
      assert.match(said, /http:\/\/kinds\.test\/$/m)
      assert.match(said, /:8080\/$/m)
      assert.match(said, /:8443\/ \(does not answer\)$/m)
      assert.match(said, /:5353\/udp \(not checked: UDP\)$/m)
      assert.match(said, /http:\/\/10\.99\.0\.(\d):8081\/ \(on h\1\)$/m)
      assert.match(said, /port 8082\/tcp of 127\.0\.0\.1, on the nodes$/m)
      assert.match(said, /:8083\/ \(not checked: open to certain sources only\)$/m)
      assert.match(said, /office\.test\/ \(the proxy answers 403; the service was not checked\)$/m)
      assert.match(said, /https:\/\/secure\.test\/ \(no certificate; checked over HTTP only\)$/m)
    }
  })

  test('a version that accepts connections but answers no request is rolled back', async t => {
    const project = new LabProject(lab, 'mute')
    project.save({ services: { web: { ...SERVER, ...routed('mute.test') } } })
    await project.run('up -q')
    project.save({ services: { web: { ...MUTE, ...routed('mute.test') } } })
    const said = await project.run('up', 1)
    t.diagnostic(said)
    assert.match(said, /Waiting, since mute_web does not answer/)
    assert.match(said, /mute is not up: mute_web does not answer through the HTTP ingress: the proxy answers 50\d/)
    assert.match(said, /was rolled back to revision 1/)
    assert.equal(await outcomesOf(project, 'mute'), 'succeeded failed succeeded')
  })

  test('on a quiet site, an error that the old version did not give is rolled back, unless it is meant', async () => {
    const project = new LabProject(lab, 'unvisited')
    const deploy = async (head: string, status: number): Promise<string> => {
      project.save({ services: { web: { ...answering(head), ...routed('unvisited.test') } } })
      return project.run('up -q', status)
    }
    await deploy('200 OK', 0)
    const said = await deploy('500 Oops', 1)
    assert.match(
      said,
      /unvisited is not up: unvisited_web answers 500 through the HTTP ingress, where it answered 200 before/,
    )
    assert.match(said, /shoal\.update\.check-responses=false[^]*was rolled back to revision 1/)
    assert.match(await deploy('503 Maintenance\\r\\nRetry-After: 60', 0), /unvisited\.test\/ \(answers 503\)$/m)
  })

  test('a site that has broken since its last check does not fail the next deployment', async () => {
    const project = new LabProject(lab, 'broken')
    project.save({ services: { web: { ...answering('200 OK'), ...routed('broken.test') } } })
    await project.run('up -q')
    await project.run("compose exec -T web sed -i 's/200 OK/500 Oops/' /cgi-bin/index.cgi")
    project.save({ services: { web: { ...answering('500 Still'), ...routed('broken.test') } } })
    assert.match(await project.run('up -q'), /broken is up[^]*broken\.test\/ \(answers 500\)$/m)
  })

  test('a version with data that answers "not yet" fails, and is left to its work', async () => {
    const project = new LabProject(lab, 'upgrading')
    const deploy = async (head: string, status: number): Promise<string> => {
      const settings = { ...QUICK, labels: { 'shoal.update.listen-timeout': '5s' } }
      const web = { ...answering(head), ...routed('upgrading.test'), volumes: ['data:/data'], deploy: settings }
      project.save({ services: { web }, volumes: { data: {} } })
      return project.run('up -q', status)
    }
    await deploy('200 OK', 0)
    assert.match(await deploy('503 Starting', 1), /not rolled back: upgrading_web may still be upgrading its data/)
  })

  test('a version whose address has failed is not the last good one, and neither is the next', async () => {
    const project = new LabProject(lab, 'twice')
    project.save({ services: { web: { ...answering('200 OK'), ...routed('twice.test') } } })
    await project.run('up -q')
    for (const web of [MUTE, answering('500 Oops')]) {
      project.save({ services: { web: { ...web, ...routed('twice.test') } } })
      await project.run('up -q --no-rollback', 1)
    }
    await project.run('service rollback --last-good twice_web')
    assert.match(await project.run('compose exec -T web cat /cgi-bin/index.cgi'), /200 OK/)
  })

  test('a change by another client is checked too', async () => {
    const project = new LabProject(lab, 'other')
    project.save({ services: { web: { ...answering('$${HEAD:-200 OK}'), ...routed('other.test') } } })
    await project.run('up -q')
    await project.run("service update -d --env-add 'HEAD=500 Oops' other_web")
    const hasFailed = async () => (await outcomesOf(project, 'other')) === 'succeeded failed' || undefined
    await eventually('the failure', WAIT_MS, hasFailed, 2_000)
  })

  test('the task of a guarded route must answer', async () => {
    const project = new LabProject(lab, 'moved')
    const deploy = async (port: number, status: number): Promise<string> => {
      project.save({ services: { office: { ...SERVER, ...routed('moved.test', { port, allow: '10.99.0.2' }) } } })
      return project.run('up -q', status)
    }
    await deploy(80, 0)
    assert.match(await deploy(81, 1), /its task refuses connections on port 81[^]*rolled back to revision 1/)
  })

  test('a mistyped target port fails no request, and neither does a port that moves with its server', async t => {
    const project = new LabProject(lab, 'typo')
    const deploy = async (listens: number, target: number, status: number): Promise<string> => {
      const labels = { 'shoal.update.listen-timeout': '5s' }
      const command = ['sh', '-c', `echo ok >/index.html; httpd -p 90; exec httpd -f -p ${listens}`]
      const web = {
        ...SERVER,
        command,
        ports: ['8070:90', `8071:${target}`],
        deploy: { ...QUICK, replicas: 2, labels },
      }
      project.save({ services: { web } })
      return project.run('up -q', status)
    }
    await deploy(80, 80, 0)
    const answers: string[] = []
    const traffic = new AbortController()
    const requests = (async () => {
      while (!traffic.signal.aborted) {
        const { stdout, stderr } = await lab.lab('client', 'curl', '-sS', '-m', '20', 'http://10.99.0.2:8071/')
        answers.push(`${stdout}${stderr}`.trim())
        await sleep(100)
      }
    })()
    try {
      assert.match(await deploy(80, 81, 1), /no connection to port 81[^]*rolled back to revision 1/)
      assert.match(await deploy(81, 81, 0), /typo is up/)
    } finally {
      traffic.abort()
      await requests
    }
    t.diagnostic(`${answers.length} requests`)
    assert.deepEqual([...new Set(answers)], ['ok'])
  })

  test('a global service that no node may run is not up', async () => {
    const project = new LabProject(lab, 'nowhere')
    const deploy = { ...QUICK, mode: 'global', placement: { constraints: ['node.labels.gpu==yes'] } }
    project.save({ services: { agent: { ...SLEEPER, deploy } } })
    const doubt = /nowhere is deployed, but no active node meets the constraints of nowhere_agent/
    const said = await project.run('up')
    assert.match(said, /nowhere_agent: 0 of 0, no node runs it/)
    assert.match(said, doubt)
    assert.match(await project.run('up -d'), doubt)
  })

  test('a detached deployment fails without its client, and recovers once the address answers', async () => {
    const project = new LabProject(lab, 'late')
    const script = 'nc -ll -p 80 -e true & until [ -e /go ]; do sleep 1; done; kill $$!; wait; exec httpd -f'
    project.save({ services: { web: { ...SERVER, command: ['sh', '-c', script], ...routed('late.test') } } })
    await project.run('up -q -d')
    const until = async (outcomes: string) =>
      eventually(outcomes, WAIT_MS, async () => (await outcomesOf(project, 'late')) === outcomes || undefined, 2_000)
    await until('failed')
    await project.run('compose exec web touch /go')
    await until('failed succeeded')
  })
})

test('up names the stopped daemon that it waits for, and that its host may still run the old version', async t => {
  const project = new LabProject(lab, 'away')
  const version = (name: string) => ({
    services: { web: { ...SERVER, environment: { name }, ports: ['8090:80'], deploy: { ...QUICK, mode: 'global' } } },
  })
  const quiet = new LabProject(lab, 'quiet')
  const worker = (name: string) => ({
    services: { worker: { ...SLEEPER, environment: { name }, deploy: { ...QUICK, mode: 'global' } } },
  })
  const pinned = new LabProject(lab, 'pinned')
  const placement = { constraints: ['node.hostname==h2'] }
  pinned.save({ services: { db: { ...SLEEPER, deploy: { ...QUICK, placement } } } })
  project.save(version('one'))
  quiet.save(worker('one'))
  await Promise.all([project, quiet, pinned].map(async each => each.run('up -q')))
  await lab.lab('stop', '2')
  project.save(version('two'))
  const said = await project.run('up')
  t.diagnostic(said)
  assert.match(said, /Waiting for h2 \(daemon stopped\) to return, or to count as down/)
  assert.match(said, /away is deployed, but h2 \(down\) may still run the old version \(revision 2\)\n.*:8090\/$/m)
  assert.equal(await outcomesOf(project, 'away'), 'succeeded succeeded')

  quiet.save(worker('two'))
  await quiet.run('up -q')
  assert.match(await quiet.run('up -q'), /quiet is deployed, but h2 \(down\) may still run the old version/)
  assert.match(await pinned.run('compose stop'), /h2 is down, and may still run pinned_db/)
})
