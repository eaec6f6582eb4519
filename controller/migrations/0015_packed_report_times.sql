-- All times are written every minute, so many share a row: lines of a DPU's id, a blank, and its time.
CREATE TABLE packed_report_times (lines TEXT NOT NULL);
INSERT INTO packed_report_times (lines) SELECT dpu_id || ' ' || CAST(at AS TEXT) FROM report_times;
DROP TABLE report_times;
