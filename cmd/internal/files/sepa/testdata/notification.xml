<?xml version="1.0" encoding="ISO-8859-1"?>
<c:Document xmlns:c="urn:iso:std:iso:20022:tech:xsd:camt.054.001.08">
  <c:BkToCstmrDbtCdtNtfctn>
    <c:GrpHdr><c:MsgId>N-7</c:MsgId><c:CreDtTm>2026-12-28T09:00:00+01:00</c:CreDtTm></c:GrpHdr>
    <c:Ntfctn>
      <c:Id>7</c:Id>
      <c:Acct><c:Id><c:IBAN>DE89370400440532013000</c:IBAN></c:Id></c:Acct>
      <c:Ntry>
        <c:Amt Ccy="EUR">1500.00</c:Amt><c:CdtDbtInd>CRDT</c:CdtDbtInd><c:Sts><c:Cd>BOOK</c:Cd></c:Sts>
        <c:BookgDt><c:DtTm>2026-12-28T08:59:00+01:00</c:DtTm></c:BookgDt>
        <c:NtryDtls><c:TxDtls>
          <c:Refs><c:AcctSvcrRef>R1</c:AcctSvcrRef><c:EndToEndId>TV-20261223-221530-0002</c:EndToEndId></c:Refs>
          <c:Amt Ccy="EUR">1500.00</c:Amt><c:CdtDbtInd>CRDT</c:CdtDbtInd>
          <c:RltdPties><c:Dbtr><c:Pty><c:Nm>Acme</c:Nm></c:Pty></c:Dbtr></c:RltdPties>
          <c:RtrInf><c:Rsn><c:Cd>AC04</c:Cd></c:Rsn><c:AddtlInf>Konto geschlossen</c:AddtlInf></c:RtrInf>
        </c:TxDtls></c:NtryDtls>
      </c:Ntry>
    </c:Ntfctn>
  </c:BkToCstmrDbtCdtNtfctn>
</c:Document>
