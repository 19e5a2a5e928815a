/** The parts of the cluster package that other packages may use: types, and the table of guarantees. */
export { type GuaranteeRow, guarantees } from './config/guarantees.ts'
