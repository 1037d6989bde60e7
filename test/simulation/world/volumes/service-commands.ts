/** The general commands that matter most to a service with data. */
import { action, type ActionType } from '../feature.ts'
import { killContainer } from '../services.ts'
import type { StackFile } from '../stack-file.ts'
import { STACKS } from '../stacks/feature.ts'
import { typeOf } from '../story.ts'
import { UPDATES } from '../updates/feature.ts'
import { amid } from './circumstances.ts'
import { SLOT } from './mounts.ts'

const DEPLOY = typeOf({ kind: 'stack deploy', afterMs: 0, args: {} }, [STACKS])
const SCALE = typeOf({ kind: 'service scale', afterMs: 0, args: {} }, [UPDATES])

const NOTICED_MS = 5_000

interface Resize {
  readonly name: string
  readonly service: string
  readonly replicas: number
}

/** A deployment in which a service with data has another name. The general edits of files rarely make one. */
export const RENAME = action<{ readonly file: StackFile; readonly prune?: true }>({
  ...DEPLOY,
  kind: 'stack deploy with a renamed service',
  weight: 1.5,
  draw: draft => {
    const known = draft.anyStack()
    const chosen = draft.dice.pick(known?.services.filter(({ volumes }) => volumes !== undefined) ?? [])
    if (known === undefined || chosen === undefined) return undefined
    const renamed = { ...chosen, name: `store${draft.next()}` }
    const file = { ...known, services: known.services.map(service => (service === chosen ? renamed : service)) }
    draft.stacks.set(file.name, file)
    return { file, ...(draft.dice.chance(0.5) && { prune: true }) }
  },
})

const SCALE_BACK = amid<Resize>(
  { outageBefore: 0.5, outageAfter: 0.2 },
  {
    ...SCALE,
    kind: 'service scale with a volume',
    weight: 3,
    draw: draft => {
      const stack = draft.anyStack()
      const chosen = draft.dice.pick(stack?.services.filter(({ mode, volumes }) => !mode && volumes) ?? [])
      const name = chosen?.volumes?.[0]?.name.replace(SLOT, '1')
      const replicas = draft.dice.pick([1, 1, 2, 3])
      return name === undefined ? undefined : { name, service: `${stack?.name}_${chosen?.name}`, replicas }
    },
  },
)

/** A service gets one replica too many, and that is corrected, at times while its first replica restarts. */
export const RESIZE = action<Resize>({
  ...(SCALE_BACK as ActionType<Resize>),
  tell: args => `${SCALE.tell({ ...args, replicas: args.replicas + 1 })}, and then ${SCALE_BACK.tell(args)}`,
  run: async (world, args) => {
    await SCALE.run(world, { ...args, replicas: args.replicas + 1 })
    await world.clock.sleep(NOTICED_MS)
    if (world.dice.chance(0.6))
      await killContainer(world, args.service, 'oldest').then(() => world.clock.sleep(NOTICED_MS))
    await SCALE_BACK.run(world, args)
  },
})
