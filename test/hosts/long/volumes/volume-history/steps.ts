/** What people do to a cluster with a database. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { run } from '../../../../support/lab.ts'
import { eventually } from '../../../../support/until.ts'
import { WAIT_MS } from '../../../../support/volume-lab.ts'
import type { Hosts } from './hosts.ts'
import { Team, Violation } from './team.ts'

interface Step {
  /** Default: always. */
  readonly when?: (team: Team) => boolean
  readonly run: (team: Team) => Promise<unknown>
}

const isWhole = ({ hosts }: Team): boolean => hosts.off === undefined
const runsAlone = (team: Team): boolean => isWhole(team) && team.main !== undefined && team.file.replicas === 1
const isStopped = ({ file }: Team): boolean => !file.isDeployed || file.replicas === 0
const dataHost = (team: Team): number => team.main?.host ?? team.complete[0]?.host ?? 2

async function deploy(team: Team, change: Parameters<Team['deploy']>[0]): Promise<void> {
  assert.equal(await team.deploy(change), undefined)
}

async function untilCopied(team: Team): Promise<void> {
  await eventually('a copy has all rows', WAIT_MS, async () => team.complete.find(({ volume }) => volume === ''))
  // The leader hears of it a moment later.
  await eventually('the leader knows a copy', WAIT_MS, async () => {
    const { stdout } = await team.hosts.shoal(['volume', 'status', '--format', '{{.Copies}}', team.volume])
    return stdout.includes('old') || undefined
  })
}

export const STEPS = {
  deploy: { when: isStopped, run: team => deploy(team, { replicas: 1 }) },
  'scale to 0': { when: team => !isStopped(team), run: team => deploy(team, { replicas: 0 }) },
  'scale to 2': {
    when: team => team.rows.length > 0 && !isStopped(team) && team.file.replicas === 1,
    run: team => deploy(team, { replicas: 2 }),
  },
  'scale to 1 during a restart': {
    when: ({ file }) => file.isDeployed && file.replicas === 2,
    run: async team => {
      if (team.main !== undefined) await team.hosts.lab.ok(team.main.host, 'kill', team.main.container)
      await deploy(team, { replicas: 1 })
    },
  },
  'stack rm': {
    when: ({ file }) => file.isDeployed,
    run: async team => {
      await team.hosts.docker('stack', 'rm', team.stack)
      team.file = { ...team.file, isDeployed: false, replicas: 1 }
    },
  },
  prune: {
    run: async ({ hosts }) => {
      for (const host of hosts.running) {
        await hosts.lab.ok(host, 'container', 'prune', '-f')
        await hosts.lab.ok(host, 'volume', 'prune', '-af')
        // As Debian 12's client, for which --volumes includes named ones.
        const env = { DOCKER_HOST: `unix://${hosts.lab.socket(host)}`, DOCKER_API_VERSION: '1.41' }
        assert.equal((await run('docker', ['system', 'prune', '-f', '--volumes'], { env })).status, 0)
        const dangling = await hosts.lab.ok(host, 'volume', 'ls', '-qf', 'dangling=true')
        if (dangling !== '') await hosts.lab.ok(host, 'volume', 'rm', ...dangling.split('\n'))
      }
    },
  },
  rename: {
    when: ({ file }) => file.replicas < 2,
    run: team => deploy(team, { service: team.file.service === 'db' ? 'postgres' : 'db', replicas: 1 }),
  },
  'rename without --prune': {
    when: runsAlone,
    run: async team => {
      const refusal = await team.deploy({ service: `${team.file.service}2` }, false)
      if (!/remove the old service first/.test(refusal ?? '')) throw new Violation('two services write the volume')
    },
  },
  'volume rm': {
    when: team => isWhole(team) && isStopped(team) && team.complete[0]?.volume === team.volume,
    run: async team => {
      const host = dataHost(team)
      await eventually('the volume is free', WAIT_MS, () => team.hosts.lab.ok(host, 'volume', 'rm', team.volume))
      team.removedRows.push(...team.rows.slice(-1))
      team.rows = []
      team.mayAsk = true
    },
  },
  'volume rm, and regret it': {
    when: team => isWhole(team) && isStopped(team) && team.complete[0]?.volume === team.volume,
    run: async team => {
      const host = dataHost(team)
      await eventually('the volume is free', WAIT_MS, () => team.hosts.lab.ok(host, 'volume', 'rm', team.volume))
      const source = team.complete.find(ledger => ledger.host === host && ledger.volume.includes('.removed'))?.volume
      if (source === undefined) throw new Violation('what the removal took was not set aside')
      await eventually('the data is back', WAIT_MS, async () => {
        const used = await team.hosts.shoal(['volume', 'use', team.volume, '--node', `h${host}`, '--source', source])
        return assert.equal(used.stderr, '') ?? true
      })
    },
  },
  drain: {
    when: runsAlone,
    run: async team => {
      const id = await team.hosts.idOf(dataHost(team))
      await team.hosts.shoal(['node', 'update', '--availability', 'drain', '--detach=false', id])
      await team.hosts.docker('node', 'update', '--availability', 'active', id)
    },
  },
  'leave and join': { when: isWhole, run: team => team.hosts.rejoin(dataHost(team)) },
  'node rm': {
    run: async ({ hosts }) => {
      const down = (await hosts.nodes()).filter(({ Status }) => Status?.State === 'down')
      for (const { ID = '' } of down) await hosts.docker('node', 'rm', '--force', ID)
    },
  },
  'power off': {
    when: team => isWhole(team) && team.rows.length > 0,
    run: team => team.hosts.powerOff(dataHost(team)),
  },
  'power on': { when: team => !isWhole(team), run: team => team.hosts.powerOn() },
  'lose the disk': {
    when: runsAlone,
    run: async team => {
      await untilCopied(team)
      await team.hosts.powerOff(dataHost(team))
      await STEPS.prune.run(team)
      // What was set aside on that disk goes with it.
      team.removedRows.length = 0
      await team.hosts.powerOn(true)
      team.mayAsk = true
    },
  },
  'restart the manager': { run: team => team.hosts.restartManager() },
  'back up the cluster': {
    when: isWhole,
    run: async team => {
      const path = join(team.hosts.lab.folder, `${team.stack}-${team.told.length}-${Date.now()}.backup`)
      assert.equal((await team.hosts.shoal(['swarm', 'backup', path])).status, 0)
      team.backup = { path, file: team.file }
    },
  },
  'restore the cluster': {
    when: ({ backup }) => backup !== undefined,
    run: async team => {
      await team.hosts.restore(team.backup?.path ?? '')
      team.file = team.backup?.file ?? team.file
      team.mayAsk = true
    },
  },
  'a second stack': {
    when: runsAlone,
    run: async team => {
      const { hosts, volume } = team
      const stack = `${team.stack}web`
      const web = {
        image: 'busybox',
        init: true,
        command: 'sleep 3000',
        network_mode: 'none',
        volumes: ['shared:/shared:ro', 'data:/data'],
        deploy: { replicas: 2, placement: { constraints: ['node.role==worker'] } },
      }
      const volumes = { shared: { name: volume }, data: { name: `${stack}_data${Date.now()}` } }
      assert.equal(await team.deployFile(stack, { services: { web }, volumes }), undefined)
      const tasks = await eventually('the readers run or wait', WAIT_MS, () => team.runningTasks(`${stack}_web`, 2))
      for (const { host, container } of 'waits' in tasks ? [] : tasks) {
        const seen = await hosts.lab.ok(host, 'exec', container, 'sh', '-c', 'ls /data; tail -n 1 /shared/ledger; :')
        if (seen !== team.rows.at(-1)) throw new Violation(`a reader of the second stack sees "${seen}"`)
      }
      assert(!('waits' in tasks) || team.mayAsk, JSON.stringify(tasks))
      await hosts.docker('stack', 'rm', stack)
    },
  },
} satisfies Readonly<Record<string, Step>>

export type StepName = keyof typeof STEPS

export function possibleSteps(team: Team): readonly StepName[] {
  const steps: Readonly<Record<StepName, Step>> = STEPS
  return (Object.keys(steps) as StepName[]).filter(name => steps[name].when?.(team) ?? true)
}

/**
 * Takes the steps that `next` gives, and checks the rule after each. At the end the service must run with all its data.
 * @returns the steps, with what the cluster said and what was answered
 * @throws an error with that history; its cause is a Violation if the rule was broken
 */
export async function playHistory(
  hosts: Hosts,
  { stack, image }: Readonly<{ stack: string; image: 'busybox' | 'postgres' }>,
  next: (team: Team) => StepName | undefined,
): Promise<readonly string[]> {
  const team = new Team(hosts, stack, image)
  const take = async (name: StepName): Promise<void> => {
    team.told.push(name)
    await STEPS[name].run(team)
    await team.check()
  }
  try {
    for (let name = next(team); name !== undefined; name = next(team)) await take(name)
    if (!isWhole(team)) await take('power on')
    if (isStopped(team)) await take('deploy')
    assert(team.main !== undefined)
    return team.told
  } catch (cause) {
    throw new Error(`${String(cause)}\nafter:\n  ${team.told.join('\n  ')}`, { cause })
  } finally {
    await hosts.powerOn()
    await hosts.shoal(['stack', 'rm', stack, `${stack}web`])
    await STEPS['node rm'].run(team)
  }
}
