/** On a service, secret or config: the fields that hold values from encrypted files, separated by commas. */
export const DECRYPTED_LABEL = 'shoal.decrypted'

/** Whether a field of a plan, such as `TaskTemplate.ContainerSpec.Env.PASSWORD`, is within one that a label names. */
export function isDecryptedField(path: string, label: string | undefined): boolean {
  const steps = path.split(/[.[]/)
  return label !== undefined && label.split(',').some(field => steps.includes(field))
}
