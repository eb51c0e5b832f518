<?xml version="1.0" encoding="UTF-8"?>
<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.02">
  <BkToCstmrStmt>
    <GrpHdr><MsgId>S-360</MsgId><CreDtTm>2026-12-27T05:00:00+01:00</CreDtTm></GrpHdr>
    <Stmt>
      <Id>360</Id>
      <Acct><Id><IBAN>DE89370400440532013000</IBAN></Id><Ccy>EUR</Ccy></Acct>
      <Bal><Tp><CdOrPrtry><Cd>PRCD</Cd></CdOrPrtry></Tp><Amt Ccy="EUR">9000.00</Amt><CdtDbtInd>CRDT</CdtDbtInd><Dt><Dt>2026-12-23</Dt></Dt></Bal>
      <Ntry>
        <Amt Ccy="EUR">87.05</Amt><CdtDbtInd>DBIT</CdtDbtInd><Sts>BOOK</Sts><BookgDt><Dt>2026-12-24</Dt></BookgDt><AcctSvcrRef>B1</AcctSvcrRef>
        <NtryDtls><TxDtls>
          <Refs><EndToEndId>TV-20261223-221530-0001</EndToEndId></Refs>
          <RltdPties><Cdtr><Nm>Sunny Meier</Nm></Cdtr></RltdPties>
        </TxDtls></NtryDtls>
      </Ntry>
      <Ntry>
        <Amt Ccy="EUR">300.00</Amt><CdtDbtInd>DBIT</CdtDbtInd><Sts>BOOK</Sts><BookgDt><Dt>2026-12-24</Dt></BookgDt><AcctSvcrRef>B2</AcctSvcrRef>
        <NtryDtls><Btch><PmtInfId>TV-20261222-101112</PmtInfId><NbOfTxs>2</NbOfTxs></Btch></NtryDtls>
      </Ntry>
      <Ntry>
        <Amt Ccy="EUR">20.00</Amt><CdtDbtInd>DBIT</CdtDbtInd><Sts>BOOK</Sts><BookgDt><Dt>2026-12-24</Dt></BookgDt><AcctSvcrRef>B3</AcctSvcrRef>
        <NtryDtls>
          <Btch><PmtInfId>TV-20261221-080000</PmtInfId></Btch>
          <TxDtls><Refs><EndToEndId>a</EndToEndId></Refs><AmtDtls><TxAmt><Amt Ccy="EUR">7.50</Amt></TxAmt></AmtDtls></TxDtls>
          <TxDtls><Refs><EndToEndId>b</EndToEndId></Refs><AmtDtls><TxAmt><Amt Ccy="EUR">12.50</Amt></TxAmt></AmtDtls></TxDtls>
        </NtryDtls>
      </Ntry>
      <Ntry>
        <Amt Ccy="EUR">1500.00</Amt><CdtDbtInd>CRDT</CdtDbtInd><Sts>BOOK</Sts><BookgDt><Dt>2026-12-25</Dt></BookgDt><AcctSvcrRef>B4</AcctSvcrRef>
        <NtryDtls><TxDtls>
          <Refs><EndToEndId>NOTPROVIDED</EndToEndId></Refs>
          <RltdPties><Dbtr><Nm>City of Linz</Nm></Dbtr></RltdPties><RmtInf><Ustrd>payer/city December</Ustrd></RmtInf>
        </TxDtls></NtryDtls>
      </Ntry>
      <Ntry>
        <Amt Ccy="EUR">4.90</Amt><CdtDbtInd>DBIT</CdtDbtInd><Sts>PDNG</Sts><AddtlNtryInf>Account fee</AddtlNtryInf>
      </Ntry>
    </Stmt>
  </BkToCstmrStmt>
</Document>
