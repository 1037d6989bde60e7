import type { Node } from '../../../api/engine/swarm-json.ts'
import { binarySize } from '../../../base/human-size.ts'
import { apiTimeText } from '../time-text.ts'
import { capitalize, line, pairLines, section } from './lines.ts'

/** The output of `node inspect --pretty`, with the lines of the docker CLI. */
export function describeNode(node: Node): string {
  const { Spec: spec, Description: description, Status: status, ManagerStatus: manager } = node
  const { Resources: resources, Engine: engine, TLSInfo: tls } = description ?? {}
  return [
    `ID:\t\t\t${node.ID ?? ''}`,
    ...section('Labels:', pairLines(' - ', spec?.Labels)),
    `Hostname:              \t${description?.Hostname ?? ''}`,
    `Joined at:             \t${apiTimeText(node.CreatedAt).toLowerCase()}`,
    'Status:',
    ` State:\t\t\t${capitalize(status?.State ?? '')}`,
    ...line(' Message:              \t', capitalize(status?.Message ?? '')),
    ` Availability:         \t${capitalize(spec?.Availability ?? '')}`,
    ...line(' Address:\t\t', status?.Addr),
    ...(manager
      ? [
          'Manager Status:',
          ` Address:\t\t${manager.Addr ?? ''}`,
          ` Raft Status:\t\t${capitalize(manager.Reachability ?? '')}`,
          ` Leader:\t\t${manager.Leader === true ? 'Yes' : 'No'}`,
        ]
      : []),
    'Platform:',
    ` Operating System:\t${description?.Platform?.OS ?? ''}`,
    ` Architecture:\t\t${description?.Platform?.Architecture ?? ''}`,
    'Resources:',
    ` CPUs:\t\t\t${Math.floor((resources?.NanoCPUs ?? 0) / 1e9)}`,
    ` Memory:\t\t${binarySize(resources?.MemoryBytes ?? 0, 4)}`,
    ...section('Plugins:', pluginLines(engine?.Plugins ?? [])),
    `Engine Version:\t\t${engine?.EngineVersion ?? ''}`,
    ...section('Engine Labels:', pairLines(' - ', engine?.Labels)),
    ...(tls
      ? [
          'TLS Info:',
          ' TrustRoot:',
          tls.TrustRoot ?? '',
          ` Issuer Subject:\t${tls.CertIssuerSubject ?? ''}`,
          ` Issuer Public Key:\t${tls.CertIssuerPublicKey ?? ''}`,
        ]
      : []),
  ].join('\n')
}

function pluginLines(plugins: readonly { readonly Type?: string; readonly Name?: string }[]): readonly string[] {
  const types = [...new Set(plugins.map(({ Type = '' }) => Type))].sort()
  return types.map(type => {
    const names = plugins.filter(({ Type }) => Type === type).map(({ Name = '' }) => Name)
    return ` ${type}:\t\t${names.join(', ')}`
  })
}
