/** A request to a secret plugin, in the field names and numbers of Docker's protocol (SecretsProviderRequest). */
export interface SecretQuestion {
  readonly SecretName: string
  readonly SecretLabels: Readonly<Record<string, string>>
  readonly ServiceHostname: string
  readonly ServiceID: string
  readonly ServiceName: string
  readonly ServiceLabels: Readonly<Record<string, string>>
  readonly TaskID: string
  readonly TaskName: string
  readonly TaskImage: string
  readonly NodeID: string
  readonly ServiceEndpointSpec?: {
    readonly Mode: number
    readonly Ports: readonly {
      readonly Name: string
      readonly Protocol: number
      readonly TargetPort: number
      readonly PublishedPort: number
      readonly PublishMode: number
    }[]
  }
}

export interface SecretAnswer {
  readonly data: Uint8Array
  /** The value must not be reused for another task. */
  readonly isForOneTask: boolean
}

/**
 * Requests a secret's value from a plugin on this host; resolves or rejects within seconds. Implemented in
 * src/daemon/manager/secret-plugins.ts.
 * @throws ShoalError with a message for the user
 */
export type AskSecretPlugin = (plugin: string, question: SecretQuestion) => Promise<SecretAnswer>
