/** Single files without `:ro` that entrypoints write, with Compose beside `shoal up`. */
import assert from 'node:assert/strict'
import { chownSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { CURRENT_DOCKER } from '../../../support/current-docker.ts'
import { dispose } from '../../../support/dispose.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab } from '../../../support/lab.ts'
import { Peer } from '../../../support/peer.ts'
import { FollowLab } from '../follow/follow/follow-lab.ts'

const CHOWN = 'chown 33 /app/.env'
const APPEND = 'grep -q KEY .env || echo KEY=made >>.env'
const MADE_WRITABLE = /web could not write \.\/\.env, so that file is writable from now on/

function fileWith(script: string, keys: object = {}): object {
  const volumes = ['./.env:/app/.env', './app.conf:/app/app.conf']
  const command = ['sh', '-ec', `${script}; exec sleep 900`]
  const deploy = { update_config: { monitor: '2s' }, rollback_config: { monitor: '1s' } }
  return { services: { web: { ...SLEEPER, working_dir: '/app', command, volumes, deploy, ...keys } } }
}

function projectOn(hosts: Lab | Peer, name: string, file: object): LabProject {
  const project = new LabProject(hosts, name)
  project.save(file)
  project.save('A=1\n', '.env')
  project.save('conf\n', 'app.conf')
  return project
}

describe('on two nodes', { concurrency: 2 }, () => {
  let lab: Lab
  let peer: Peer
  before(async () => {
    ;[lab, peer] = await Promise.all([Lab.up('shoalwritten', 2), Peer.up('shoalwrittenpeer')])
    await lab.form(2, 1)
  })
  after(async () => dispose(lab, peer))

  const cases = { chown: [CHOWN, 0], append: [APPEND, 0], user: [APPEND, 1000] } as const
  for (const [name, [script, uid]] of Object.entries(cases))
    test(`an entrypoint changes its file as under Compose: ${name}`, async () => {
      const file = fileWith(script, { user: String(uid) })
      const [shoal, compose] = [projectOn(lab, name, file), projectOn(peer, name, file)]
      for (const { folder } of [shoal, compose]) chownSync(join(folder, '.env'), uid, uid)
      compose.program = CURRENT_DOCKER.compose
      await compose.run('up -d')
      const said = await shoal.run('up -q')
      assert.match(said, /^ {4}secrets: \w+_env-\w+ -> \(none\)$/m)
      assert.match(said, MADE_WRITABLE)
      const look = 'exec -T web sh -c "stat -c %u:%a .env; cat .env"'
      const expected = await compose.run(look)
      assert.equal(await shoal.run(`compose ${look}`), expected)
      await shoal.run('compose exec -T web touch app.conf', 1)

      const elsewhere = projectOn(lab, `${name}-elsewhere`, file)
      assert.match(await elsewhere.run(`up -p ${name}`), /is up to date/)

      await shoal.run('compose down')
      shoal.save(fileWith('true'))
      await shoal.run('up -q')
      assert.equal(await shoal.run(`compose ${look}`), expected)
    })

  test('an update that starts to write is rolled back, and deployed again', async () => {
    const project = projectOn(lab, 'later', fileWith('true'))
    assert.doesNotMatch(await project.run('up -q'), /could not write|tried to write/)
    project.save(fileWith(CHOWN))
    assert.match(await project.run('up -q'), /Rolling the stack later back[^]*could not write[^]*later is up/)
    project.save('A=2\n', '.env')
    await project.run('up -q')
    assert.equal(await project.run('compose exec -T web cat .env'), 'A=2')
  })

  test('a file stays writable when the second attempt is rolled back too', async () => {
    const project = projectOn(lab, 'twice', fileWith('true'))
    await project.run('up -q')
    project.save(fileWith(`${APPEND}; exit 1`))
    assert.match(await project.run('up -q', 1), MADE_WRITABLE)
    project.save(fileWith('true'))
    for (const command of ['up -q', 'compose down', 'up -q']) {
      await project.run(command)
      if (command === 'up -q') assert.equal(await project.run('compose exec -T web cat .env'), 'A=1\nKEY=made')
    }
  })

  test('a container sees what volume cp puts in, and its later writes are kept', async () => {
    const project = projectOn(lab, 'copied', fileWith('true', { volumes: ['./.env:/app/.env:rw'] }))
    const volume = /volume (copied_\S+) takes the place/.exec(await project.run('up'))?.[1]
    project.save('A=2\n', '.env')
    await project.run(`volume cp .env ${volume}:/`)
    assert.equal(await project.run('compose exec -T web sh -c "cat .env; echo B=1 >>.env"'), 'A=2')
    await project.run(`volume cp ${volume}:/.env copy`)
    assert.equal(readFileSync(join(project.folder, 'copy'), 'utf8'), 'A=2\nB=1\n')
  })

  test('a refused write that stops nothing is named, and changes nothing', async () => {
    const project = projectOn(lab, 'calm', fileWith(`${CHOWN} || true`))
    assert.match(await project.run('up -q'), /web has tried to write \.\/\.env.*"\.\/\.env:\/app\/\.env:rw"/)
    assert.match(await project.run('up'), /is up to date/)
  })

  test('a file with :ro, and one of a global service, stay read-only', async () => {
    for (const [name, keys] of Object.entries({
      ro: { volumes: ['./.env:/app/.env:ro'] },
      global: { deploy: { mode: 'global' } },
    }))
      assert.doesNotMatch(await projectOn(lab, name, fileWith(CHOWN, keys)).run('up -q', 1), MADE_WRITABLE)
  })
})

describe('on the only node', () => {
  let world: FollowLab
  before(async () => {
    world = await FollowLab.up('shoalwritten1', 1)
  })
  after(async () => dispose(world))

  test('the file stays a bind mount', async () => {
    const { lab } = world
    const { folder, program } = projectOn(lab, 'local', fileWith(APPEND))
    const up = async () =>
      lab.lab('exec', '1', 'sh', '-c', 'cd "$0" && exec "$1" -H "unix://$2" up -q', folder, program, lab.socket(1))
    assert.match((await up()).stderr, MADE_WRITABLE)
    assert.equal(readFileSync(join(folder, '.env'), 'utf8'), 'A=1\nKEY=made\n')
    assert.match((await up()).stdout, /^Deploying .*\nlocal is up.*\(revision 2\)/)
  })

  test('a followed stack keeps what was written', async () => {
    const repository = world.server.create('ops')
    const push = (script: string): string => {
      repository.push(script, { 'compose.yaml': JSON.stringify(fileWith(script)), '.env': 'A=1\n', 'app.conf': 'a' })
      return repository.git('rev-parse', 'HEAD')
    }
    const first = push(APPEND)
    await world.follow('shop', repository)
    await world.reaches('shop', 'synced', first)
    await world.reaches('shop', 'synced', push('true'))
    assert.equal(await world.shoal(0, ['exec', 'shop_web', 'cat', '.env']), 'A=1\nKEY=made\n')
  })
})
