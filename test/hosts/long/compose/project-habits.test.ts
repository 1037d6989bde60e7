/** What projects and their tools take for granted under Compose, with Compose beside `shoal up`. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { after, before, test } from 'node:test'
import { CURRENT_DOCKER } from '../../../support/current-docker.ts'
import { dispose } from '../../../support/dispose.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab } from '../../../support/lab.ts'
import { Peer } from '../../../support/peer.ts'
import { eventually } from '../../../support/until.ts'

const FAST = { ...SLEEPER, stop_grace_period: '1s' }
const on = (node: string) => ({ deploy: { placement: { constraints: [`node.hostname==${node}`] } } })
const SERVER = { ...FAST, command: ['sh', '-c', 'echo hello >/index.html; echo started; exec httpd -f -h /'] }

let lab: Lab
let peer: Peer
before(async () => {
  ;[lab, peer] = await Promise.all([Lab.up('shoalways', 3), Peer.up('shoalwayspeer')])
  await lab.form(3, 1)
})
after(async () => dispose(lab, peer))

/** The same project for Shoal and for Compose. */
function projectsOf(name: string, file: object): readonly [shoal: LabProject, compose: LabProject] {
  const projects = [new LabProject(lab, name), new LabProject(peer, name)] as const
  projects[1].program = CURRENT_DOCKER.compose
  for (const project of projects) project.save(file)
  return projects
}

test('the empty profile is active while no other is named, and -p is the name', async () => {
  const services = { plain: FAST, empty: { ...FAST, profiles: [''] }, both: { ...FAST, profiles: ['', 'x'] } }
  const [shoal, compose] = projectsOf('profiles', { services: { ...services, y: { ...FAST, profiles: ['y'] } } })
  const namesIn = (text: string): readonly string[] => text.split('\n').sort()
  const cases = [...['', 'x', 'y', 'y,', 'y, x'].map(list => ['', list]), ['--profile y', ''], ['--profile ""', 'y']]
  for (const [flag, COMPOSE_PROFILES = ''] of cases)
    assert.deepEqual(
      namesIn(await shoal.run(`compose ${flag} config --services`, 0, { COMPOSE_PROFILES })),
      namesIn(await compose.run(`${flag} config --services`, 0, { COMPOSE_PROFILES })),
    )
  assert.match(await shoal.run('compose config --services'), /empty/)
  for (const text of [await shoal.run('compose -p other config'), await compose.run('-p other config')])
    assert.match(text, /^name: other$/m)
})

test('a tmpfs has the mode of the folder that it hides', async () => {
  const words = 'run --rm --tmpfs /etc --tmpfs /new --tmpfs /own:mode=700 busybox stat -c %a /etc /new /own'.split(' ')
  assert.equal(await lab.ok(1, ...words), (await peer.docker(words)).stdout.trim())
  await lab.ok(1, 'run', '--rm', '--user', '7', '--tmpfs', '/etc', 'busybox', 'touch', '/etc/a')
  await lab.ok(1, 'run', '--name', 'twice', '--tmpfs', '/new', 'busybox', 'stat', '-c', '%a', '/new')
  assert.equal(await lab.ok(1, 'start', '-a', 'twice'), '1777')
})

test("containers join the project's network, and the socket knows Compose's names", async () => {
  const services = {
    api: { ...SERVER, ...on('h2'), ports: [{ target: 80, published: 8081, mode: 'host' }] },
    db: { ...SERVER, ...on('h2'), container_name: 'db' },
    cache: { ...SERVER, ...on('h2'), container_name: 'redis' },
  }
  const [shoal, compose] = projectsOf('app', { services })
  assert.match(await shoal.run('up -q'), /http:\/\/10\.99\.0\.2:8081\/ \(on h2\)/)
  await compose.run('up -d')
  const sides = [
    async (...words: string[]) => lab.docker(2, ...words),
    async (...words: string[]) => peer.docker(words),
  ]
  for (const docker of sides) {
    const ok = async (words: string): Promise<string> => {
      const { status, stdout, stderr } = await docker(...words.split(' '))
      assert.equal(status, 0, `${words}: ${stderr}`)
      return stdout.trim()
    }
    assert.equal(await ok('run --rm --network app_default busybox wget -qO- http://app-api-1/'), 'hello')
    for (const name of ['app-api-1', 'db', 'redis']) {
      assert.equal(await ok(`exec ${name} cat /index.html`), 'hello')
      assert.equal(await ok(`logs ${name}`), 'started')
      assert.equal(await ok(`ps -aq --no-trunc -f name=^/${name}$`), await ok(`inspect -f {{.Id}} ${name}`))
    }
    await ok('restart redis')
    await ok('kill -s CONT redis')
    await ok('run --rm --volumes-from db --network container:db busybox wget -qO- http://127.0.0.1/')
    assert.notEqual((await docker('exec', 'api', 'true')).status, 0)
    await ok('run -d --init --name guest --network app_default busybox sleep 900')
  }
  assert.match(await shoal.run('up'), /is up to date/)

  const join = ['run', '--rm', '--network', 'app_default', 'busybox', 'wget', '-qO-', 'http://api/']
  assert.equal(await lab.ok(1, ...join), 'hello')
  assert.match((await lab.docker(3, ...join)).stderr, /not manually attachable on a worker that runs none of its tasks/)

  assert.match((await lab.docker(2, 'stop', 'db')).stderr, /No such container: db\. It is the task \S+_db\.1\./)
  const own = await lab.ok(2, 'create', '--name', 'db', 'busybox')
  assert.equal(await lab.ok(2, 'inspect', '-f', '{{.Id}}', 'db'), own)
  assert.equal(await lab.ok(2, 'ps', '-aq', '--no-trunc', '-f', 'name=^db$'), own)

  assert.match(await compose.run('down'), /still in use/)
  assert.match(await shoal.run('compose down'), /Keeping network app_default: the container guest on node h2 is/)
  await shoal.run('up -q')
  assert.equal(await lab.ok(2, 'exec', 'guest', 'wget', '-qO-', 'http://api/'), 'hello')
  await lab.ok(2, 'rm', '-f', 'guest')
  await eventually('the network is removed', 30_000, async () => {
    return !(await shoal.run('compose down')).includes('Keeping network') || undefined
  })
})

test('shoal exec with a container_name waits for the new version', async () => {
  const project = new LabProject(lab, 'named')
  const web = { ...FAST, ...on('h1'), container_name: 'site', command: ['sh', '-c', 'echo started; exec sleep 900'] }
  project.save({ services: { web: { ...web, environment: { V: '1' } } } })
  await project.run('up -q')
  assert.match(await project.run('logs site'), /named_web\.1.*started/)
  project.save({ services: { web: { ...web, environment: { V: '2' }, pre_stop: [{ command: 'sleep 1' }] } } })
  await project.run('up -q -d')
  assert.equal(await project.run('exec site sh -c "echo \\$V"'), '2')
})

test('services that call host.docker.internal stay on the connected node', async () => {
  const project = new LabProject(lab, 'gate')
  const web = { ...FAST, extra_hosts: ['host.docker.internal:host-gateway'] }
  const caller = { ...web, environment: { DB: 'host.docker.internal' } }
  project.save({ services: { a: caller, b: caller, c: caller, idle: web } })
  assert.match(await project.run('up -q'), /idle.extra_hosts: host.docker.internal leads to whichever node/)
  assert.equal(await project.run('service ps --format {{.Node}} gate_a gate_b gate_c'), 'h1\nh1\nh1')
  assert.match(await project.run('up'), /is up to date/)
})

test("edits of a single file with :rw are sent, but never over a container's", async () => {
  const project = new LabProject(lab, 'single')
  const command = ['sh', '-ec', 'chown 33 /.env; exec sleep 900']
  project.save({ services: { web: { ...FAST, command, volumes: ['./.env:/.env:rw'] } } })
  project.save('.env', '.gitignore')
  execFileSync('git', ['init', '-q', project.folder])
  for (const text of ['A=1', 'A=2']) {
    project.save(`${text}\n`, '.env')
    await project.run('up -q')
    assert.equal(await project.run('compose exec -T web cat /.env'), text)
  }
  await project.run('compose exec -T web sh -c "echo KEY=x >>/.env"')
  project.save('A=3\n', '.env')
  assert.match(await project.run('up -q'), /is up, without the changes of \.\/\.env/)
  assert.equal(await project.run('compose exec -T web cat /.env'), 'A=2\nKEY=x')
})
