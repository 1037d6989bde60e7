/** Secrets and configs: their rotation, their removal, and the nodes that they reach. */
import { STACK_LABEL } from '../../../../src/api/swarm/stack.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { action, type WorldFeature } from '../feature.ts'
import { updateSecret } from '../services.ts'
import { inContainer, withExtra } from '../stack-file.ts'
import { SecretObserver } from './secret-observer.ts'

interface SecretUpdate {
  readonly secret: string
  readonly data: string
  readonly restarts?: boolean
  /** A request of Docker's clients, which is no rotation. */
  readonly isPlain?: boolean
}

export const SECRETS: WorldFeature = {
  name: 'secrets',
  share: 0.6,
  decorate: (service, _stack, { dice }) => ({
    ...service,
    ...(dice.chance(0.5) && { secret: true }),
    ...(dice.chance(0.3) && { config: true }),
  }),
  actions: [
    action<SecretUpdate>({
      kind: 'secret update',
      weight: 1.5,
      draw: draft => {
        const secret = `${draft.anyStack()?.name}_secret`
        const number = draft.next()
        const restarts = draft.dice.chance(0.5)
        return { secret, data: `data${number}`, restarts, isPlain: !restarts && number % 2 === 0 }
      },
      tell: ({ secret, data, restarts, isPlain }) =>
        isPlain
          ? `POST /secrets/${secret}/update with ${data}`
          : `echo ${data} | shoal secret update${restarts ? ' --restart' : ''} ${secret} -`,
      run: (world, { secret, data, ...how }) => updateSecret(world, secret, data, how),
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

/** Secrets whose value a plugin gives for each task. The value names the task's node, and no other may get it. */
export const SECRET_PLUGINS: WorldFeature = {
  name: 'secret plugins',
  share: 0.06,
  decorate: (service, { name: stack }, { dice }) => {
    const secret = { Name: `${stack}_vault`, Labels: { [STACK_LABEL]: stack }, Driver: { Name: 'vault' } }
    const used = inContainer({
      Secrets: [{ SecretName: secret.Name, File: { Name: 'vault', UID: '0', GID: '0', Mode: 0o444 } }],
    })
    return dice.chance(0.7)
      ? withExtra(service, 'secret-from-plugin', { ...used, stack: { Secrets: [secret] } })
      : service
  },
  observe: world => ({
    managerOptions: () => ({
      askSecretPlugin: async (_plugin, { NodeID }) => {
        await world.clock.sleep(world.dice.wide(5, 500))
        if (world.dice.chance(0.1)) throw new ShoalError('unavailable', 'plugin-failed', 'the vault is sealed')
        return { data: Buffer.from(NodeID), isForOneTask: world.dice.chance(0.5) }
      },
    }),
    onProvide: ({ name }, { kind, value }) => {
      if (kind === 'secret' && value.spec?.driver !== undefined && Buffer.from(value.spec.data).toString() !== name)
        world.violate('SecretsStayPrivate', `${name} got the value that a plugin gave for another node`)
    },
  }),
}
