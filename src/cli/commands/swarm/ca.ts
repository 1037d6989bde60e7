import type { SwarmSpec } from '../../../api/engine/engine-json.ts'
import { print, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, toggle, type FlagValues } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { readSwarm, updateSwarm } from '../../swarm/swarm-api.ts'
import { CA_FLAGS, caChanges, readPem } from '../../swarm/settings.ts'

const POLL_MS = 500
const FLAGS = {
  ...CA_FLAGS,
  'ca-cert': text('File with the new root CA certificate in PEM format', { value: 'pem-file' }),
  'ca-key': text('File with the key of the new root CA in PEM format', { value: 'pem-file' }),
  detach: toggle('Exit immediately instead of waiting until all nodes have new certificates', { short: 'd' }),
  quiet: toggle('Do not show progress', { short: 'q' }),
  rotate: toggle('Rotate the root CA; without --ca-cert a new one is generated'),
}

export const SWARM_CA = command({
  usage: '[OPTIONS]',
  examples: ['shoal swarm ca', 'shoal swarm ca --rotate'],
  words: [0, 0],
  flags: FLAGS,
  run: async (context, { flags, given }) => {
    const rotationOnlyFlag = ['ca-cert', 'ca-key', 'cert-expiry', 'external-ca'].find(name => given.has(name))
    if (!flags.rotate && rotationOnlyFlag !== undefined) throw badUsage(`--${rotationOnlyFlag} requires --rotate`)
    if (flags.rotate) {
      const swarm = await readSwarm(context)
      const spec = swarm.Spec ?? {}
      await updateSwarm(context, swarm, { ...spec, CAConfig: changedConfig(spec.CAConfig ?? {}, flags) })
      if (flags.detach) return
      await untilRotated(context, flags.quiet)
    }
    print(context, (await readSwarm(context)).TLSInfo?.TrustRoot?.trim() ?? '')
  },
})

type CaConfig = NonNullable<SwarmSpec['CAConfig']>

function changedConfig(config: CaConfig, flags: FlagValues<typeof FLAGS>): CaConfig {
  const [cert, key] = [flags['ca-cert'], flags['ca-key']]
  return {
    ...config,
    ...caChanges(flags),
    ...(cert === undefined && key === undefined
      ? { ForceRotate: (config.ForceRotate ?? 0) + 1 }
      : {
          SigningCACert: cert === undefined ? '' : readPem('--ca-cert', cert),
          SigningCAKey: key === undefined ? '' : readPem('--ca-key', key),
        }),
  }
}

/** Waits for the CA rotation. Prints the pending nodes, because a node that is down blocks it. */
async function untilRotated(context: CliContext, isQuiet: boolean): Promise<void> {
  for (let printed = ''; ; await context.clock.sleep(POLL_MS, context.signal)) {
    const [swarm, nodes] = await Promise.all([readSwarm(context), context.api().get('/nodes')])
    const waiting = nodes.filter(
      ({ Description }) => JSON.stringify(Description?.TLSInfo) !== JSON.stringify(swarm.TLSInfo),
    )
    if (swarm.RootRotationInProgress !== true && waiting.length === 0) return
    const names = waiting.map(({ Description, ID }) => Description?.Hostname ?? ID).join(', ')
    const text = names === '' ? '' : `Waiting for certificates of ${names}\n`
    if (!isQuiet && text !== printed) context.stderr.write(text)
    printed = text
  }
}
