/**
 * Stacks whose secrets and configs change, with the stock CLI: the services follow, and go back with a rollback.
 */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab, type Output } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

let lab: Lab
before(async () => {
  lab = await Lab.up('shoalchanged', 1)
  await lab.form(1, 1)
})
after(async () => dispose(lab))

const STACK = `
version: "3.8"
services:
  web:
    image: busybox
    command: sh -c 'test "$$(cat /run/secrets/key)" != bad && { cat /run/secrets/key /conf; exec sleep 1000; }'
    stop_grace_period: 0s
    secrets: [key]
    configs: [{ source: conf, target: /conf }]
    deploy: { update_config: { monitor: 1s, failure_action: rollback }, restart_policy: { delay: 100ms } }
secrets: { key: { file: ./key } }
configs: { conf: { file: ./conf, template_driver: golang } }
`

async function deploy(tool: 'docker' | 'shoal', files: Readonly<Record<string, string>>): Promise<Output> {
  for (const [name, text] of Object.entries({ ...files, 'stack.yaml': STACK }))
    writeFileSync(join(lab.folder, name), `${text}\n`)
  const args = ['stack', 'deploy', '--detach=false', '-c', join(lab.folder, 'stack.yaml'), 'shop'] as const
  const output = await lab[tool](1, ...args, ...(tool === 'docker' ? ['--resolve-image', 'never'] : []))
  return output
}

/** What the running task found in its files. */
async function found(): Promise<string> {
  const id = await eventually('one running container', 20_000, async () => {
    const ids = await lab.ok(1, 'ps', '-q', '--filter', 'name=shop_web')
    return ids !== '' && !ids.includes('\n') ? ids : undefined
  })
  return (await lab.ok(1, 'exec', id, 'cat', '/run/secrets/key', '/conf')).replaceAll('\n', ' ').trim()
}

const idsOf = async (kind: 'secret' | 'config'): Promise<readonly string[]> =>
  (await lab.ok(1, kind, 'ls', '--format', '{{.Name}} {{.ID}}')).split('\n')

test('a changed secret file updates the services that use it, and a rollback restores the old secret', async () => {
  assert.equal((await deploy('docker', { key: 'one', conf: 'of {{.Service.Name}}' })).status, 0)
  assert.equal(await found(), 'one of shop_web')
  const [first = ''] = await idsOf('secret')

  const second = await deploy('docker', { key: 'two' })
  assert.equal(second.status, 0, second.stderr)
  assert.equal(await found(), 'two of shop_web')
  const ids = await idsOf('secret')
  assert.equal(ids.length, 1)
  assert.notEqual(ids[0], first)

  await lab.ok(1, 'service', 'rollback', 'shop_web')
  assert.equal(await found(), 'one of shop_web')
  assert.deepEqual(await idsOf('secret'), ids)
  const firstId = first.split(' ')[1] ?? ''
  assert.equal(await lab.ok(1, 'secret', 'inspect', '-f', '{{.Spec.Name}}', firstId), 'shop_key')
  assert.match((await lab.docker(1, 'secret', 'rm', 'shop_key')).stderr, /'shop_key' is in use .*: shop_web/)

  assert.equal((await deploy('shoal', { key: 'two', conf: 'new' })).status, 0)
  assert.equal(await found(), 'two new')
})

test("a stack's update with a broken secret is rolled back", async () => {
  const untilUpdate = async (state: string): Promise<unknown> =>
    eventually(`the update is ${state}`, 30_000, async () =>
      (await lab.ok(1, 'service', 'inspect', '-f', '{{.UpdateStatus.State}}', 'shop_web')) === state ? true : undefined,
    )
  // The end of the update before would come between the client's look at the service and its change.
  await untilUpdate('completed')
  const { stderr } = await deploy('docker', { key: 'bad' })
  assert.doesNotMatch(stderr, /out of sequence/)
  await untilUpdate('rollback_completed')
  assert.equal(await found(), 'two new')
})

test("earlier versions of a secret stay while a stack's revision has them, and go with the stack", async () => {
  const used = '{{range .Spec.TaskTemplate.ContainerSpec.Secrets}}{{.SecretID}}{{end}}'
  const id = await lab.ok(1, 'service', 'inspect', '-f', used, 'shop_web')
  for (const key of ['three', 'four']) assert.equal((await deploy('shoal', { key })).status, 0)
  assert.equal(await lab.ok(1, 'secret', 'inspect', '-f', '{{.ID}}', id), id)
  await lab.ok(1, 'stack', 'rm', 'shop')
  assert.match((await lab.docker(1, 'secret', 'inspect', id)).stderr, /not found/)
  assert.equal(await lab.ok(1, 'secret', 'ls', '-q'), '')
  assert.equal(await lab.ok(1, 'config', 'ls', '-q'), '')
})

test('a rotated secret reaches its services from an empty folder, and outlasts up and a rollback', async () => {
  const [site, empty] = [new LabProject(lab, 'site'), new LabProject(lab, 'empty')]
  const release = async (VERSION: string): Promise<string> => {
    const command = ['sh', '-c', '! grep bad /run/secrets/pay && exec sleep 900']
    const deploy = { replicas: 2, update_config: { monitor: '1s', failure_action: 'rollback' } }
    const depends_on = { migrate: { condition: 'service_completed_successfully' } }
    const web = {
      ...SLEEPER,
      command,
      deploy,
      depends_on,
      restart: 'always',
      secrets: ['pay'],
      environment: { VERSION },
    }
    const migrate = { ...SLEEPER, command: 'true', secrets: ['pay'] }
    site.save({ services: { web, migrate }, secrets: { pay: { external: true } } })
    return site.run('up')
  }
  const rotate = async (value: string, flags: string, status = 0): Promise<string> => {
    empty.save(value, '../value')
    return empty.run(`secret update ${flags} pay ../value`, status, { GITHUB_ACTOR: 'ada' })
  }
  const inWeb = (): Promise<string> => site.run(`compose exec -T web sh -c 'echo $VERSION $(cat /run/secrets/pay)'`)
  empty.save('one', '../value')
  await empty.run('secret create pay ../value')
  await release('1')
  await release('2')
  const migrations = await site.run('service ps -q site_migrate')

  assert.match(await rotate('two', ''), /site_web still has the old value[^]*--restart/)
  assert.match(await empty.run('secret ls'), /OLD VALUE IN\n.*pay.*site_web$/)
  assert.match(await site.run('compose run --rm -T --no-deps web cat /run/secrets/pay'), /two$/)
  await lab.ok(1, 'service', 'update', '--force', '--quiet', 'site_web')
  assert.equal(await inWeb(), '2 two')

  const said = await rotate('three', '--restart')
  assert.match(said, /site_migrate is not run again[^]*site_web: 2 of 2 running tasks with the new value/)
  assert.doesNotMatch(await empty.run('secret ls'), /OLD VALUE/)
  assert.match(await release('2'), /is up to date/)
  assert.match(
    await empty.run('stack rollback --detach=false site', 0, { GITHUB_ACTOR: 'bob' }),
    /returns to revision 1/,
  )
  assert.equal(await inWeb(), '1 three')
  assert.match(
    await empty.run('stack history site'),
    /bob +succeeded +rollback to 1\n.*ada +succeeded +secret pay rotated by ada/,
  )

  assert.match(await rotate('bad', '--restart', 1), /is stored, but has not reached site_web/)
  assert.equal(await site.run('service ps -q site_migrate'), migrations)
  await empty.run('stack rm site')
})

test('a rollback to a named revision says that it brings back a secret, and can keep the new value', async () => {
  const shop = new LabProject(lab, 'shop')
  assert.equal((await deploy('shoal', { key: 'one', conf: 'first' })).status, 0)
  assert.equal((await deploy('shoal', { conf: 'second' })).status, 0)
  shop.save('two', 'value')
  assert.match(await shop.run('secret update --restart shop_key value'), /its next deployment stores their value again/)
  assert.match(
    await shop.run('stack rollback --dry-run shop 1', 2),
    /brings back the value that .* has replaced[^]*--keep-secrets/,
  )
  await shop.run('stack rollback --detach=false --keep-secrets shop 1')
  assert.equal(await found(), 'twofirst')
  await lab.ok(1, 'stack', 'rm', 'shop')
})

test('a swarm with --immutable-secrets refuses changed secrets as Docker does', async () => {
  assert.equal((await deploy('docker', { key: 'one' })).status, 0)
  assert.equal((await lab.shoal(1, 'swarm', 'update', '--immutable-secrets', 'true')).status, 0)
  await lab.ok(1, 'swarm', 'update', '--task-history-limit', '3')
  for (const tool of ['docker', 'shoal'] as const) {
    const { status, stderr } = await deploy(tool, { key: 'two' })
    assert.match(`${status} ${stderr}`, /^1 [^]*only updates to Labels are allowed/)
  }
})
