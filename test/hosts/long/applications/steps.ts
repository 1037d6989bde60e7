/** What happens to an application in its life. journey.ts checks the data after each step. */
import assert from 'node:assert/strict'
import { SINGLE_WRITER_LABEL } from '../../../../src/api/swarm/volume/volume-labels.ts'
import { Project } from '../../../support/applications/project.ts'

/** Gives up after about three seconds. */
const IMPATIENT_CHECK = { start_period: '1s', start_interval: '1s', interval: '1s', retries: 2 }
/** What `up` says about a task that its health check would have stopped. */
const STILL_STARTING = /initiali[sz]ing/

const servicesWithData = ({ example }: Project): readonly string[] => Object.keys(example.checks)

/** Until the result is disposed, the database's first start takes longer than its health check allows. */
export function prolongFirstStart(project: Project): Disposable {
  const { database, slowStart } = project.example
  const { path, text, command } = slowStart
  project.save({ 'slow-start': text })
  return project.override({
    services: { [database]: { command, healthcheck: IMPATIENT_CHECK, volumes: [`./slow-start:${path}:ro`] } },
  })
}

export async function startSlowly(project: Project): Promise<void> {
  const { database, slowStart } = project.example
  using _slow = prolongFirstStart(project)
  if (project.platform.isShoal) {
    assert.match(await project.up(...project.hostFlags()), STILL_STARTING)
  } else {
    // Compose gives up, but leaves the container running.
    assert.match((await project.run('compose', 'up', '--build', '--wait')).said, /is unhealthy/)
    await project.container(database)
    await project.ok('compose', 'up', '--detach')
  }
  await project.install()
  await project.exec(database, slowStart.check)
}

export async function runClient(project: Project): Promise<void> {
  const { database, client = [] } = project.example
  assert.match(await project.ok('compose', 'run', '--rm', '-T', database, ...client), /^42$/m)
}

/** The database is replaced too, since the file no longer has the settings of its slow start. */
export async function change(project: Project): Promise<void> {
  const { example, platform, site } = project
  const before = await project.container(example.database)
  project.edit(...example.change)
  project.save(example.addedFiles ?? {})
  // Compose does not notice a change in a mounted file.
  await project.up(...(platform.isShoal ? [] : ['--force-recreate']))
  assert.notDeepEqual(await project.container(example.database), before)
  await project.waitFor('the change is served', async () =>
    assert.match(JSON.stringify(await site.get('/')), /Changed/),
  )
}

export async function crash(project: Project): Promise<void> {
  const pidOf = async (service: string): Promise<number> => {
    const { host, id } = await project.container(service)
    const pid = Number(await project.platform.docker(host, 'inspect', '--format', '{{.State.Pid}}', id))
    assert(pid > 1, `${service} does not run`)
    return pid
  }
  for (const service of servicesWithData(project)) {
    const pid = await pidOf(service)
    process.kill(pid, 'SIGKILL')
    await project.waitFor(`${service} runs again`, async () => assert.notEqual(await pidOf(service), pid))
  }
}

export async function reboot(project: Project): Promise<void> {
  const containers = await Promise.all(servicesWithData(project).map(async service => project.container(service)))
  for (const host of new Set(containers.map(each => each.host))) await project.platform.reboot(host)
}

export async function drain(project: Project): Promise<void> {
  const { host } = await project.container(project.example.database)
  await project.ok('node', 'update', '--availability', 'drain', '--detach=false', `h${host}`)
  for (const service of servicesWithData(project)) assert.notEqual((await project.container(service)).host, host)
  await project.ok('node', 'update', '--availability', 'active', `h${host}`)
}

export async function rename(project: Project): Promise<void> {
  const { database, isServer } = project.example
  const { host, id } = await project.container(database)
  project.rename(database, 'renamed')
  if (project.platform.isShoal) {
    // A stack that keeps none of its services may be another project's, so `up` asks.
    const flags = database === 'web' ? ['--yes', ...project.hostFlags()] : []
    // The old service still has the files, or the port and the domain.
    await assertRefused(project, ['up', ...flags], isServer ? ['--prune', SINGLE_WRITER_LABEL] : ['--prune'])
    assert.deepEqual(await project.containers(database), [])
    await project.up('--prune', ...flags)
  } else {
    await project.up('--remove-orphans')
  }
  await project.container(database)
  assert.equal(await project.platform.docker(host, 'ps', '-q', '--filter', `id=${id}`), '')
}

export async function scaleDatabases(project: Project): Promise<void> {
  for (const service of servicesWithData(project)) {
    const [name, before] = [project.nameOf(service), await project.container(service)]
    await assertRefused(project, ['service', 'scale', `${project.name}_${name}=2`], [SINGLE_WRITER_LABEL])
    using _two = project.override({ services: { [name]: { deploy: { replicas: 2 } } } })
    await assertRefused(project, ['up'], [SINGLE_WRITER_LABEL])
    assert.deepEqual(await project.containers(service), [before])
  }
}

/** @param progress waits for further writes */
export async function scaleWeb(project: Project, progress: () => Promise<void>): Promise<void> {
  for (const replicas of [2, 1]) {
    using _scaled = project.override({ services: { [project.nameOf('web')]: { deploy: { replicas } } } })
    await project.up()
    await project.waitFor(`web has ${replicas} replicas`, async () => {
      assert.equal((await project.containers('web')).length, replicas)
    })
    await progress()
  }
}

/** Compose has no rule against this, and the data may not survive it. */
export async function scaleDatabaseUnguarded(project: Project): Promise<void> {
  const name = project.nameOf(project.example.database)
  const said = await project.ok('compose', 'up', '--detach', '--scale', `${name}=2`, name)
  assert.match(said, new RegExp(`${name}-2 +Started`))
}

export async function stageOnSameVolume(project: Project): Promise<void> {
  const copy = new Project(project.platform, project.example, 'copy', 8082)
  using _shared = copy.override({ volumes: { data: { name: `${project.name}_data` } } })
  await assertRefused(copy, ['up'], [SINGLE_WRITER_LABEL])
  assert.deepEqual(await copy.containers(project.example.database), [])
}

export async function stage(project: Project): Promise<void> {
  const { platform, example } = project
  const staging = new Project(platform, example, 'staging', 8081)
  await staging.up(...staging.hostFlags())
  await staging.install()
  await staging.underTraffic(async traffic => traffic.progress())
  await staging.verify()
  for (const [one, other] of [
    [project, staging],
    [staging, project],
  ] as const) {
    const strays = (await example.read(one.site)).filter(text => other.acknowledged.includes(text))
    assert.deepEqual(strays, [], `${one.name} has writes of ${other.name}`)
  }
  await staging.ok('compose', 'down', '--volumes')
}

/** The domain is not given again. */
export async function downAndUp(project: Project): Promise<void> {
  await project.ok('compose', 'down')
  for (const service of ['web', ...servicesWithData(project)]) assert.deepEqual(await project.containers(service), [])
  await project.up()
}

async function assertRefused(project: Project, args: readonly string[], remedies: readonly string[]): Promise<void> {
  const { status, said } = await project.run(...args)
  assert.equal(status, 1, `${args.join(' ')} was not refused:\n${said}`)
  for (const remedy of remedies) assert(said.includes(remedy), `${args.join(' ')} does not name ${remedy}:\n${said}`)
}
