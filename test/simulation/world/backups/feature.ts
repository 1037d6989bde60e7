/** Backups of sticky volumes, by schedule and by hand, and their restores. */
import { make } from '../../../../src/api/codec/codec.ts'
import { BACKUPS_RPC, STICKY_VOLUMES_RPC, VOLUME_NODE_RPC } from '../../../../src/api/generated/methods.ts'
import type { RestoreRequest } from '../../../../src/api/generated/backups.ts'
import { STACK_LABEL } from '../../../../src/api/swarm/stack.ts'
import { streamOf } from '../../../../src/base/rpc.ts'
import { action, type ActionType, type WorldFeature } from '../feature.ts'
import { withExtra } from '../stack-file.ts'
import { ALERTS } from '../status/feature.ts'
import { amid, type Shares } from '../volumes/circumstances.ts'
import { anyVolume } from '../volumes/commands.ts'
import { VOLUMES } from '../volumes/feature.ts'
import type { World } from '../world.ts'

const SETTINGS = 'RESTIC_REPOSITORY=/backups\nRESTIC_PASSWORD=passphrase\n'
const REPOSITORY = { secret: '', settings: SETTINGS }
const WAIT_MS = 160_000
/** The time for a backup to be made. */
const BACKUP_MS = 12_000

/** @param text with VOLUME and HOST */
function command(
  text: string,
  weight: number,
  shares: Shares,
  run: (world: World, name: string, host: string) => Promise<unknown>,
): ActionType {
  return amid<{ readonly name: string; readonly host: string }>(shares, {
    kind: text.replace(/^shoal | VOLUME| HOST/g, ''),
    weight,
    draw: draft => {
      const name = anyVolume(draft)
      return name === undefined ? undefined : { name, host: draft.anyHost() }
    },
    tell: ({ name, host }) => text.replaceAll('VOLUME', name).replace('HOST', host),
    run: async (world, { name, host }) => void (await run(world, name, host)),
  })
}

export const BACKUPS: WorldFeature = {
  name: 'backups',
  share: 0.25,
  decorate: (service, { name: stack }, { dice }) => {
    if (service.volumes === undefined || dice.chance(0.3)) return service
    const secret = {
      Name: `${stack}_backup`,
      Labels: { [STACK_LABEL]: stack },
      Data: Buffer.from(SETTINGS).toString('base64'),
    }
    const schedule = dice.pick(['@every 90s', 'CRON_TZ=Europe/Paris 0 */2 * * * *'])
    const Labels = {
      'shoal.volume.backup': 'backup',
      'shoal.volume.backup.schedule': schedule,
      'shoal.volume.backup.keep': 'last=3',
    }
    return withExtra(service, `backup="${schedule}"`, { service: { Labels }, stack: { Secrets: [secret] } })
  },
  actions: [
    command('shoal volume backup VOLUME', 2, { outageAfter: 0.3 }, (world, name) =>
      world.call(BACKUPS_RPC.start, make('StartBackupRequest', { name })),
    ),
    command('shoal volume backup VOLUME, and --cancel', 1, {}, async (world, name) => {
      await backUp(world, name)
      await world.call(BACKUPS_RPC.cancel, { name, from: '' })
    }),
    command('shoal volume backups VOLUME', 1.5, { outageBefore: 0.2 }, (world, name) =>
      world.forAtMost(WAIT_MS, async signal => {
        await world.call(BACKUPS_RPC.status, {})
        const request = make('FindBackupsRequest', { name, repository: REPOSITORY })
        for await (const { backups } of world.stream(BACKUPS_RPC.find, streamOf(request), signal))
          if (backups.some(({ volumes }) => !volumes.includes(name)))
            world.violate('VolumeKeepsData', `the backups of ${name} include another's`)
      }),
    ),
    command('shoal volume restore VOLUME', 2, { stopped: 0.2, outageBefore: 0.4, outageAfter: 0.3 }, (world, name) =>
      restore(world, { name }),
    ),
    command('shoal volume restore VOLUME --node HOST --force', 1, { outageBefore: 0.7 }, (world, name, node) =>
      restore(world, { name, node, force: true }),
    ),
    command('shoal volume backup VOLUME, then restore', 3, { stopped: 0.2, outageAfter: 0.3 }, async (world, name) => {
      await backUp(world, name).then(() => world.clock.sleep(BACKUP_MS))
      await restore(world, { name, dryRun: true })
      await restore(world, { name })
    }),
    command('shoal volume backup VOLUME, then restore as VOLUME-old on HOST', 1, {}, async (world, name, node) => {
      await backUp(world, name).then(() => world.clock.sleep(BACKUP_MS))
      await restore(world, { name: `${name}-old`, source: name, node })
    }),
    command(
      'shoal volume ls; docker volume rm asks whether VOLUME is needed',
      1.5,
      { outageBefore: 0.3 },
      async (world, name, host) => {
        await world.call(STICKY_VOLUMES_RPC.list, {})
        await world.host(host).daemon?.agent.call(VOLUME_NODE_RPC.findNeeded, { names: [name, `${name}.removed`] })
      },
    ),
    action<{ readonly forMs: number }>({
      kind: 'repository outage',
      weight: 1,
      draw: draft => (anyVolume(draft) === undefined ? undefined : { forMs: draft.dice.wide(10_000, 150_000) }),
      tell: ({ forMs }) => `the repository of backups is down for ${(forMs / 1000).toFixed(1)} s`,
      run: (world, { forMs }) => world.during(() => world.observerOf(VOLUMES).repository.failFor(forMs), []),
    }),
  ],
}

function backUp(world: World, name: string): Promise<unknown> {
  return world.call(BACKUPS_RPC.start, make('StartBackupRequest', { name, repository: REPOSITORY, mayInit: true }))
}

function restore(world: World, fields: Partial<RestoreRequest>): Promise<void> {
  const request = make('RestoreRequest', { repository: REPOSITORY, ...fields })
  world.observerOf(ALERTS).noteCause()
  if (request.force) world.observerOf(VOLUMES).repository.isForced = true
  return world.forAtMost(WAIT_MS, async signal => {
    for await (const { names, hostname } of world.stream(BACKUPS_RPC.restore, streamOf(request), signal))
      world.log(`  ${request.dryRun ? 'would restore' : 'restores'} ${names.join()} on ${hostname}`)
  })
}
