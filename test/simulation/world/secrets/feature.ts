/** Secrets and configs: their rotation, their removal, and the nodes that they reach. */
import { action, type WorldFeature } from '../feature.ts'
import { SecretObserver } from './secret-observer.ts'

export const SECRETS: WorldFeature = {
  name: 'secrets',
  share: 0.6,
  decorate: (service, _stack, { dice }) => ({
    ...service,
    ...(dice.chance(0.5) && { secret: true }),
    ...(dice.chance(0.3) && { config: true }),
  }),
  actions: [
    action<{ readonly secret: string; readonly data: string }>({
      kind: 'secret update',
      weight: 1.5,
      draw: draft => ({ secret: `${draft.anyStack()?.name}_secret`, data: `data${draft.next()}` }),
      tell: ({ secret, data }) => `echo ${data} | shoal secret update ${secret} -`,
      run: async (world, { secret, data }) => {
        const control = world.control()
        const { id, meta, spec } = await control.get('secret', secret)
        const version = meta?.version ?? 0
        await control.update({ kind: 'secret', id, version, spec: spec && { ...spec, data: Buffer.from(data) } })
      },
    }),
    action<{ readonly kind: 'secret' | 'config' | 'network'; readonly stack: string }>({
      kind: 'secret, config or network rm',
      weight: 1,
      draw: draft => ({
        kind: draft.dice.pick(['secret', 'config', 'network'] as const),
        stack: draft.anyStack()?.name ?? 'shop',
      }),
      tell: ({ kind, stack }) => `docker ${kind} rm ${stack}_${kind}`,
      run: (world, { kind, stack }) => world.control().remove(kind, `${stack}_${kind}`),
    }),
  ],
  observe: world => new SecretObserver(world),
  plants: [
    {
      name: 'secrets-to-all',
      what: 'every node gets every secret',
      invariant: 'SecretsStayPrivate',
      edits: [
        {
          file: 'manager/dispatcher/assignment-set.ts',
          from: 'const secret of httpSecrets',
          to: "const secret of view.list('secret')",
        },
      ],
    },
    {
      name: 'revision-loses-secret',
      what: 'earlier versions of secrets are deleted although a revision needs them',
      invariant: 'CleanupKeepsNeeded',
      edits: [{ file: 'manager/store/blob-versions.ts', from: "view.list('stack').some(", to: '[].some(' }],
    },
  ],
}
