/** Backups of the cluster with their tests and restores, and second or older instances of a host or of the cluster. */
import { action, type WorldFeature } from '../feature.ts'
import { DISASTER_STEPS } from './disasters.ts'
import { Vault } from './vault.ts'

/** Each takes minutes. */
const DISASTERS_MAX = 4
const invariant = 'BackupsRestore'

export const DISASTERS: WorldFeature<Vault> = {
  name: 'disasters',
  share: 0,
  inEveryNthSeed: 13,
  onlyWith: ['stacks', 'updates', 'secrets'],
  clusters: [{ managers: 3, workers: 1 }],
  actions: [
    // The key `volumes` makes the world run the nodes' side of volumes.
    action<{ readonly text: string; readonly volumes: true }>({
      kind: 'disaster',
      weight: 40,
      draw: ({ dice, steps }) =>
        steps.filter(({ kind }) => kind === 'disaster').length < DISASTERS_MAX
          ? { text: dice.pick(Object.keys(DISASTER_STEPS)) ?? '', volumes: true }
          : undefined,
      tell: ({ text }) => `next for the vault: ${text}`,
      run: (world, { text }) => {
        const vault = world.observerOf(DISASTERS)
        return vault.turns.run(async () => {
          await vault.untilWell()
          world.log(text)
          await DISASTER_STEPS[text]?.(world, vault)
          await vault.untilWell()
        })
      },
    }),
  ],
  observe: world => new Vault(world),
  plants: [
    {
      name: 'snapshot-unnoticed',
      what: 'a host that was reset to a snapshot starts its task on the older data',
      invariant,
      edits: [{ file: 'src/features/volumes/node/local-data.ts', from: 'checkpointMs > ownMs', to: 'false' }],
    },
    {
      name: 'clone-admitted',
      what: 'the latest host to register as a node wins',
      invariant,
      edits: [
        {
          file: 'manager/dispatcher/clone-guard.ts',
          from: 'a.addr === b.addr && a.hostname === b.hostname',
          to: 'true',
        },
      ],
    },
    {
      name: 'trial-prunes-production',
      what: "a restored cluster continues the original's series of backups",
      invariant,
      edits: [{ file: 'src/features/volumes/node/backup/backup-jobs.ts', from: 'incarnation ?? []', to: '[]' }],
    },
    {
      name: 'old-host-takes-volume',
      what: 'the epochs of two histories are compared as numbers',
      invariant,
      edits: [
        { file: 'src/features/volumes/manager/transfers.ts', from: 'volume.history?.nextEpochMin ?? 0', to: '0' },
      ],
    },
  ],
}
