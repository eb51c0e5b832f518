<?xml version="1.0" encoding="UTF-8"?>
<Document xmlns="urn:iso:std:iso:20022:tech:xsd:pain.001.001.09">
  <CstmrCdtTrfInitn>
    <GrpHdr>
      <MsgId>TV-20261223-221530</MsgId>
      <CreDtTm>2026-12-23T22:15:30Z</CreDtTm>
      <NbOfTxs>3</NbOfTxs>
      <CtrlSum>1587.06</CtrlSum>
      <InitgPty>
        <Nm>Solar Fund Sued e.V.</Nm>
      </InitgPty>
    </GrpHdr>
    <PmtInf>
      <PmtInfId>TV-20261223-221530</PmtInfId>
      <PmtMtd>TRF</PmtMtd>
      <BtchBookg>false</BtchBookg>
      <NbOfTxs>3</NbOfTxs>
      <CtrlSum>1587.06</CtrlSum>
      <PmtTpInf>
        <SvcLvl>
          <Cd>SEPA</Cd>
        </SvcLvl>
      </PmtTpInf>
      <ReqdExctnDt>
        <Dt>2026-12-23</Dt>
      </ReqdExctnDt>
      <Dbtr>
        <Nm>Solar Fund Sued e.V.</Nm>
        <PstlAdr>
          <StrtNm>Koenigstr. 1</StrtNm>
          <PstCd>70173</PstCd>
          <TwnNm>Stuttgart</TwnNm>
          <Ctry>DE</Ctry>
        </PstlAdr>
      </Dbtr>
      <DbtrAcct>
        <Id>
          <IBAN>DE89370400440532013000</IBAN>
        </Id>
      </DbtrAcct>
      <DbtrAgt>
        <FinInstnId>
          <BICFI>COBADEFFXXX</BICFI>
        </FinInstnId>
      </DbtrAgt>
      <ChrgBr>SLEV</ChrgBr>
      <CdtTrfTxInf>
        <PmtId>
          <EndToEndId>TV-20261223-221530-0001</EndToEndId>
        </PmtId>
        <Amt>
          <InstdAmt Ccy="EUR">87.05</InstdAmt>
        </Amt>
        <Cdtr>
          <Nm>Sunny Meier</Nm>
        </Cdtr>
        <CdtrAcct>
          <Id>
            <IBAN>AT611904300234573201</IBAN>
          </Id>
        </CdtrAcct>
        <RmtInf>
          <Ustrd>solar-fund: payout to provider/sunny</Ustrd>
        </RmtInf>
      </CdtTrfTxInf>
      <CdtTrfTxInf>
        <PmtId>
          <EndToEndId>TV-20261223-221530-0002</EndToEndId>
        </PmtId>
        <Amt>
          <InstdAmt Ccy="EUR">1500.00</InstdAmt>
        </Amt>
        <Cdtr>
          <Nm>Acme + Soehne</Nm>
        </Cdtr>
        <CdtrAcct>
          <Id>
            <IBAN>NL91ABNA0417164300</IBAN>
          </Id>
        </CdtrAcct>
        <RmtInf>
          <Ustrd>Invoice 77 (roof)</Ustrd>
        </RmtInf>
      </CdtTrfTxInf>
      <CdtTrfTxInf>
        <PmtId>
          <EndToEndId>TV-20261223-221530-0003</EndToEndId>
        </PmtId>
        <Amt>
          <InstdAmt Ccy="EUR">0.01</InstdAmt>
        </Amt>
        <Cdtr>
          <Nm>Alpen S.A.</Nm>
          <PstlAdr>
            <StrtNm>Bahnhofstr. 1</StrtNm>
            <PstCd>8001</PstCd>
            <TwnNm>Zuerich</TwnNm>
            <Ctry>CH</Ctry>
          </PstlAdr>
        </Cdtr>
        <CdtrAcct>
          <Id>
            <IBAN>CH9300762011623852957</IBAN>
          </Id>
        </CdtrAcct>
      </CdtTrfTxInf>
    </PmtInf>
  </CstmrCdtTrfInitn>
</Document>
