import { allVariants } from '../matrix.ts'
import { describeContract } from '../suite.ts'

await describeContract('', allVariants, { withSlowCases: true })
